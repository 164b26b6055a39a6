"""Validates the members' image and configuration by a test start on a server (services/supervisor/trial.py).

`TriedConfiguration` runs it during `up`, before any member restarts. The container has no network and only
throwaway data, and it stops with the SSH session. It prints `good`, `refused LINE` or `failed`, then `by` and
the versions of the server and of Galera; further lines are the server's messages.
"""

import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from providers.galera.errors import GaleraError
from providers.galera.upgrade_path import UNKNOWN, Release
from providers.members.requests import ask
from providers.python_copy import PYTHON_DIRECTORY, copy_python
from providers.ssh import Session

LABEL = "galera-swarm.trial"
#: The overall timeout. Finding a refused line takes several starts, and the image may have to be pulled.
TRIAL_SECONDS = 900.0
#: The most server output to include in a message.
MOST_CHARACTERS = 400

#: The settings that a running member's data was created with.
_FACTS = (
    "SELECT CONCAT('innodb_page_size=', @@innodb_page_size, ' loose_innodb_undo_tablespaces=',"
    " @@innodb_undo_tablespaces, ' lower_case_table_names=', @@lower_case_table_names,"
    " ' loose_time_zones=', CONVERT_TZ('2024-01-15 12:00:00', 'UTC', 'Europe/Berlin') IS NOT NULL)"
)
#: The run has a Python of its own, since the members' is installed only after it. The OOM score makes the
#: kernel kill this container, not a member, when memory is short. A killed run leaves containers.
_RUN = r"""
clean_up() {{ docker ps -aq --filter label={label} | xargs -r docker rm -fv >/dev/null; }}
clean_up
docker run --name {label}-$$ --network none --log-driver none --label {label} --volume {directory} \
    {copy_python} </dev/null >&2 &&
    docker run --rm --interactive --network none --log-driver none --label {label} --user 0 \
        --volumes-from {label}-$$:ro --oom-score-adj 1000 --cpu-shares 512 --env GALERA_TRIAL_DATA={data} \
        {settings} --entrypoint bash {image} -s
status=$?
clean_up
exit $status
"""
_MAY_BE_SECRET = re.compile(r"passw|passphrase|secret|auth|token|filekey", re.IGNORECASE)


class NotTriedError(GaleraError):
    """The test start gave no result on that server."""


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """The result of validating a configuration.

    line: the refused line of the user's option file; 0 if the server does not start even without it.

    words: the server's messages, also for an accepted configuration. release: the versions in the image.
    """

    line: int | None
    words: str
    release: Release = UNKNOWN


def tried_on(server: Session, member: Mapping[str, Any], props: Mapping[str, Any]) -> Verdict:
    """Run the test start on a server. Raises NotTriedError if it gives no result, SshError if SSH fails.

    member: the member that is to run there. props: the inputs of a `TriedConfiguration`.
    """
    text = str(props["my_cnf"])
    settings = " ".join(f"--env {shlex.quote(f'{k}={v}')}" for k, v in sorted(props["settings"].items()))
    running = ask(server, str(member.get("service") or member["member"]), "read", statement=_FACTS)
    command = _RUN.format(
        label=LABEL,
        data=shlex.quote("".join(row[0] for row in running.content.get("rows", ()))),
        settings=settings,
        image=shlex.quote(str(props["image"])),
        directory=PYTHON_DIRECTORY,
        copy_python=shlex.join(copy_python(str(props["python_image"]), PYTHON_DIRECTORY)),
    )
    done = server.run(
        command,
        stdin=f"{props['scripts']}{len(text.encode())}\n{text}",
        timeout_seconds=TRIAL_SECONDS,
        close_stdin=False,
    )
    first, _, output = done.stdout.partition("\n")
    verdict, _, versions = first.partition(" by ")
    server_version, _, library = versions.partition(" ")
    release = Release(server=server_version, galera=library.strip("-"))
    words = _masked("; ".join(output.split("\n")).strip("; "), text)
    match verdict.split():
        case ["good"]:
            return Verdict(line=None, words=words, release=release)
        case ["refused", line]:
            return Verdict(line=int(line), words=words, release=release)
    why = f"{server.name}: {words or done.reason()}"
    raise NotTriedError(why)


def _masked(output: str, my_cnf: str) -> str:
    """Return the server's output, truncated, and with the values of options that may be secrets masked."""
    for line in my_cnf.splitlines():
        name, _, value = line.partition("=")
        bare = value.strip().strip("'\"")
        if bare and _MAY_BE_SECRET.search(name):
            output = output.replace(bare, "***")
    return output if len(output) <= MOST_CHARACTERS else f"{output[:MOST_CHARACTERS]}…"
