"""Implements `galera-swarm connect`, which prints an application's settings in one format or in all."""

import sys
from collections.abc import Mapping
from dataclasses import dataclass

from galera_swarm.cli.client.outputs import Outputs, has_one_writer
from galera_swarm.cli.operations.connect.details import Details, endpoints
from galera_swarm.cli.operations.connect.formats import DRIVERS, haproxy
from galera_swarm.cli.operations.errors import OperationError


@dataclass(frozen=True, kw_only=True)
class Request:
    """The options of `galera-swarm connect`; empty where they are not given."""

    format: str = ""
    user: str = ""
    database: str = ""
    host: str = ""
    reader: bool = False
    ca_file: str = "ca.pem"


def show(outputs: Outputs, users: Mapping[str, str], request: Request) -> None:
    """Print the connection details. `users` are the declared users with their databases.

    Notes go to stderr. Raises OperationError.
    """
    database = outputs["database"]
    authority = database.get("authority", "").strip()
    user = request.user or next(iter(users), "root")
    details = Details(
        endpoints=endpoints(outputs, reader=request.reader, host=request.host),
        user=user,
        database=request.database or users.get(user, ""),
        tls=bool(authority or database.get("ownCertificate")),
        ca_file=request.ca_file if authority else "",
    )
    if request.format == "ca":
        if not authority:
            message = "the stack has no CA certificate for clients: see database.tls.clients and .authority"
            raise OperationError(message)
        print(authority)
        return
    if request.format == "haproxy":
        print(haproxy(outputs))
        return
    if request.format:
        print(DRIVERS[request.format][0](details))
    else:
        parts = [(name, usage, render(details)) for name, (render, usage) in DRIVERS.items()]
        if "loadBalancer" in outputs:
            usage = "run it on the application's host, and connect to 127.0.0.1"
            parts.append(("haproxy", usage, haproxy(outputs)))
        if authority:
            parts.append(("ca", f"save as {request.ca_file}", authority))
        print("\n\n".join(f"### {name}: {usage}\n\n{text}" for name, usage, text in parts), end="\n\n")
    sys.stdout.flush()
    print("\n".join(_notes(outputs, users, details)), file=sys.stderr)


def _notes(outputs: Outputs, users: Mapping[str, str], details: Details) -> list[str]:
    if details.user in ("root", *users):
        output = "databaseRootPassword" if details.user == "root" else "databaseUserPasswords"
        notes = [f"Password of {details.user}: galera-swarm output {output} --show-secrets"]
    else:
        notes = [f"{details.user} is not in database.users, so the stack does not know its password."]
    members = outputs["database"]["endpoints"]
    if has_one_writer(outputs):
        writer, reader = (endpoints(outputs, reader=reads)[0][1] for reads in (False, True))
        notes.append(
            f"On every server, ports {int(members[0]['port'])} and {writer} lead to the writer."
            f" Port {reader} is for reads (--reader)."
        )
    elif "loadBalancer" not in outputs and len(members) > 1:
        notes.append(
            "These are the members' own ports, and all accept writes. For one writer and failover, see"
            " database.writers and loadBalancer.enabled."
        )
    if not details.tls:
        notes.append("Connections are not encrypted; see database.tls.clients.")
    elif outputs["database"].get("ownCertificate"):
        notes.append(
            "Your certificate must cover these addresses; otherwise name one that it does with --host."
        )
    return notes
