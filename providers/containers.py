"""Finds the containers of a swarm service on a server. The functions return shell fragments."""

import shlex

SERVICE_LABEL = "com.docker.swarm.service.name"
#: Exit status of a script that starts with `require_container` when the service has no running container.
NOT_RUNNING = 3
#: As in settings/model. Providers may not import that, and reading the settings must load no provider.
OWN_PORT_OFFSET = 10000


def list_containers(service: str, *, stopped: bool = False) -> str:
    """Return a command that prints the service's container ids, newest first. `stopped` adds exited ones."""
    return f"docker ps -{'aq' if stopped else 'q'} --filter {shlex.quote(f'label={SERVICE_LABEL}={service}')}"


def still_running(listing: str) -> str:
    """Wrap a `docker ps -q` command to omit containers that exited on a full disk, which it still lists."""
    state = "$(docker inspect -f '{{.State.Running}}' \"$c\")"
    return f'listed=$({listing}) && for c in $listed; do [ "{state}" = false ] || echo "$c"; done'


def find_container(service: str, *, stopped: bool = False) -> str:
    """Return a statement that sets `$c` to the id of the newest container, or to nothing."""
    return f"c=$({list_containers(service, stopped=stopped)} | head -n 1)"


def require_container(service: str) -> str:
    """Return statements that set `$c` to the running container, or exit with NOT_RUNNING."""
    missing = f'{{ echo "no container of it runs" >&2; exit {NOT_RUNNING}; }}'
    return f'{find_container(service)}; [ -n "$c" ] || {missing}'
