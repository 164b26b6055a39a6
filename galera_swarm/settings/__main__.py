"""Command line: `check --stack dev`, `images --stack dev` and `reference`."""

import argparse
import sys
from pathlib import Path

from galera_swarm.settings import reference
from galera_swarm.settings.validation import checked, validate


def main(arguments: list[str]) -> int:
    """Run one command. Returns 1 if the configuration has problems, otherwise 0."""
    parser = argparse.ArgumentParser(
        prog="python -m galera_swarm.settings", description="The stack configuration."
    )
    commands = parser.add_subparsers(dest="command", required=True)
    check = commands.add_parser("check", help="check Pulumi.<stack>.yaml without running Pulumi")
    images = commands.add_parser(
        "images", help="print the images that Pulumi.<stack>.yaml needs, one per line"
    )
    needs = commands.add_parser(
        "needs", help="print its images and operating systems: `image NAME`, `os CODE`"
    )
    for command in (check, images, needs):
        command.add_argument("--stack", default="dev", help="name of the stack (default: dev)")
        command.add_argument("--root", type=Path, default=Path.cwd(), help="directory of the project")
        command.add_argument(
            "--running",
            type=argparse.FileType(encoding="utf-8"),
            help="state of the stack that is up, from `pulumi stack export` (- is stdin): images that the"
            " configuration does not name stay as they run, and so does the members' TLS",
        )
    commands.add_parser("reference", help="print the configuration reference as Markdown")
    chosen = parser.parse_args(arguments)
    if chosen.command == "reference":
        print(reference.markdown(), end="")
        return 0
    if chosen.command == "check":
        return validate(chosen.stack, chosen.root, chosen.running)
    settings = checked(chosen.stack, chosen.root, chosen.running)
    if settings is None:
        return 1
    if chosen.command == "images":
        print("\n".join(settings.images))
    else:
        systems = dict.fromkeys(server.os for server in settings.servers if server.os)
        print(
            "\n".join(
                [f"image {image}" for image in settings.images] + [f"os {system}" for system in systems]
            )
        )
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
