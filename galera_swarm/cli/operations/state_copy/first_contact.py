"""Finds SSH logins for `recover-state`, which has no state: in `--server`, the stack file or the cloud."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from pydantic import ValidationError

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.state_copy import account
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.stack_file import StackFileError, plain_sections
from galera_swarm.workstation.checkout import stack_config
from providers.softlayer.errors import CloudError
from providers.ssh import Login


def listed(stack: str) -> dict[str, Login]:
    """Return the stack file's existing servers, by name. Raises OperationError."""
    try:
        entries = [
            ExistingServer.model_validate(entry)
            for entry in _sections(stack).get("servers", {}).get("existing") or ()
        ]
    except ValidationError as exc:
        message = f"servers.existing is not valid; run `galera-swarm check --stack {stack}`"
        raise OperationError(message) from exc
    return {
        entry.name: Login(
            address=entry.host,
            port=entry.port,
            user=entry.user,
            key_file=entry.key_file,
            host_key=entry.pinned_host_key,
            jump=entry.jump and Login(address=entry.jump.host, port=entry.jump.port, user=entry.jump.user),
        )
        for entry in entries
    }


def candidates(stack: str, server: str) -> Iterator[tuple[Login, str]]:
    """Yield the logins to try, each with a private key if the account provides it. Raises OperationError."""
    existing, sections = listed(stack), _sections(stack)
    if server:
        yield _named(server, existing), ""
    elif existing:
        yield from ((login, "") for login in existing.values())
    elif sections.get("cloud", {}).get("endpoint"):
        try:
            api = account.account(sections["cloud"])
            for guest_id, login in account.guests(api, stack, sections).items():
                try:
                    yield login, account.private_key(api, guest_id)
                except OperationError:  # the user's own keys may still work
                    yield login, ""
        except CloudError as exc:
            message = f"{exc}; export SL_USERNAME and SL_API_KEY, or name a server with --server USER@HOST"
            raise OperationError(message) from exc


def _named(server: str, existing: dict[str, Login]) -> Login:
    """Return the login for `--server`.

    What `--server` leaves out comes from that server's entry in the stack file, if it has one.
    """
    parts = ExistingServer(jumpHost=server).jump  # type: ignore[call-arg]
    if parts is None:
        message = f"--server {server} is not of the form USER@HOST or USER@HOST:PORT"
        raise OperationError(message)
    has_port = server.endswith(f":{parts.port}")
    matching = (
        entry
        for entry in existing.values()
        if entry.address == parts.host and (entry.port == parts.port or not has_port)
    )
    login = existing.get(parts.host) or next(matching, Login(address=parts.host, port=parts.port))
    return replace(login, user=parts.user) if "@" in server else login


def _sections(stack: str) -> dict[str, dict[str, Any]]:
    try:
        return plain_sections(stack_config(stack)) if stack_config(stack).exists() else {}
    except StackFileError as exc:
        raise OperationError(str(exc)) from exc
