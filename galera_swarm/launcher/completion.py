"""Shell completion for `galera-swarm`. Each shell's script calls `candidates` through a hidden command."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from galera_swarm.launcher.errors import CommandError
from galera_swarm.launcher.pin import source
from galera_swarm.launcher.projects import command_tree, find

#: The hidden command that the shells call with the words so far.
ASK = "complete-words"
_BASH = f"""\
_galera_swarm() {{
    local IFS=$'\\n'
    COMPREPLY=($(galera-swarm {ASK} "${{COMP_WORDS[@]:1:COMP_CWORD}}" 2>/dev/null | cut -f1))
}}
complete -o default -F _galera_swarm galera-swarm
"""
_ZSH = f"""\
#compdef galera-swarm
_galera_swarm() {{
    local -a found
    found=("${{(@f)$(galera-swarm {ASK} "${{(@)words[2,CURRENT]}}" 2>/dev/null)}}")
    found=("${{(@)found//:/\\\\:}}")
    found=("${{(@)found//$'\\t'/:}}")
    if [[ -n ${{found[1]}} ]]; then _describe galera-swarm found; else _files; fi
}}
if [[ $funcstack[1] == _galera_swarm ]]; then _galera_swarm "$@"; else compdef _galera_swarm galera-swarm; fi
"""
_FISH = f"""\
complete -c galera-swarm -f -a '(galera-swarm {ASK} (commandline -opc)[2..] (commandline -ct) 2>/dev/null)'
complete -c galera-swarm -n '__fish_seen_subcommand_from new run' -F
"""
SCRIPTS = {"bash": _BASH, "zsh": _ZSH, "fish": _FISH}
#: How a shell gets the script at each start.
INSTALL = {
    "bash": "echo 'eval \"$(galera-swarm completion bash)\"' >> ~/.bashrc",
    "zsh": "echo 'eval \"$(galera-swarm completion zsh)\"' >> ~/.zshrc",
    "fish": "galera-swarm completion fish > ~/.config/fish/completions/galera-swarm.fish",
}


def candidates(words: Sequence[str], own: Mapping[str, str]) -> list[str]:
    """Return completions for the last word, each followed by a tab and its description.

    `own` are the commands that need no project, with their descriptions.
    """
    *before, last = words or [""]
    here = Path.cwd()
    if before[:1] == ["-C"]:
        here, before = here.joinpath(*before[1:2]).resolve(), before[2:]
    try:
        project = find(here)
        starter = command_tree(source(project))
    except CommandError:
        project, starter = here, None
    if not before:
        known = {**own, **_of_tree(starter, before)}
    elif before == ["completion"]:
        known = dict.fromkeys(SCRIPTS, "")
    elif before[-1] == "--stack":
        known = {file.stem.removeprefix("Pulumi."): "" for file in sorted(project.glob("Pulumi.*.yaml"))}
    else:
        known = _of_tree(starter, before)
    return [f"{word}\t{meaning}".rstrip("\t") for word, meaning in known.items() if word.startswith(last)]


def _of_tree(starter: list[str] | None, before: Sequence[str]) -> dict[str, str]:
    """Return the completions of the project's own version, which the command line `starter` runs."""
    if starter is None:
        return {}
    done = subprocess.run([*starter, ASK, *before], capture_output=True, text=True, check=False)
    return dict(line.partition("\t")[::2] for line in done.stdout.splitlines() if line)
