"""A word with the agent that takes the backups of a member, in its container (services/backup/do)."""

import shlex

from providers.ssh import Completed, Session

#: The exit status where no such agent runs on the server.
NO_AGENT = 9
#: Seconds for an answer; the store may be slow.
_SECONDS = 150.0
#: For questions that list the repository, which the agent gives up by itself once that makes no progress.
_LISTING_SECONDS = 3600.0
_LISTING = ("backups", "windows", "plan", "unreplicated", "add-password", "retire-password")
_COMMAND = """
c=$(docker ps --format '{{{{.ID}}}} {{{{.Label "com.docker.swarm.service.name"}}}}' |
    awk '$2 ~ /^{service}$/ {{ print $1; exit }}')
[ -n "$c" ] || {{ echo '{service} does not run (see galera-swarm status)' >&2; exit {no_agent}; }}
exec docker exec {input}"$c" /opt/galera-swarm-backup/do {words}
"""


def ask_agent(server: Session, *words: str, service: str = "backup-[0-9]+", stdin: str = "") -> Completed:
    """What it says. service: its name, a pattern; without one, the first agent on the server is asked."""
    command = _COMMAND.format(
        service=service, no_agent=NO_AGENT, words=shlex.join(words), input="-i " * bool(stdin)
    )
    is_listing = words[0] == "ask" and words[1] in _LISTING
    return server.run(command, stdin=stdin, timeout_seconds=_LISTING_SECONDS if is_listing else _SECONDS)
