"""The `python -m` commands of earlier releases, translated into commands of the tree.

Those of `status` and `operations` run in the caller's environment, as under `tools/run`.
"""

import sys
from collections.abc import Mapping, Sequence

from commands.main import main


def run_operation(module: str, names: Mapping[str, str], words: Sequence[str]) -> int:
    """Run `python -m MODULE OPERATION …`. `names` maps each operation to its command."""
    if words and words[0] in names:
        return main([names[words[0]], *words[1:]], enter=False)
    wants_help = bool(words) and words[0] in ("-h", "--help")
    lines = [f"usage: python -m {module} OPERATION [OPTION …]", ""]
    lines += [f"  {name:10} same as: galera-swarm {command}" for name, command in names.items()]
    print("\n".join(lines), file=sys.stdout if wants_help else sys.stderr)
    return 0 if wants_help else 2


def with_file_option(words: Sequence[str]) -> list[str]:
    """Turn a positional argument into `--file`, since `operations.etcd` took the snapshot as one."""
    return [
        word if not previous or previous == "--stack" or word.startswith("-") else f"--file={word}"
        for previous, word in zip(["", *words], words, strict=False)
    ]
