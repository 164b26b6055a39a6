"""Lets restic on this machine read the stack's backup repository, for `galera-swarm backup-copy`.

The repository is an S3 bucket or a directory on a server. Secrets go into files in the directory `private`.
"""

import select
import shlex
import socket
import socketserver
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import quote, urlsplit

from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings.model.backup import BackupStore
from providers.containers import require_container
from providers.ssh import Session, SshError
from providers.ssh.tls_channel import TlsChannel

_STORE, _PORT, _CHUNK = "backup-store", 8000, 1 << 18
_HANDSHAKE_SECONDS = 30.0


@dataclass(frozen=True, kw_only=True)
class Source:
    """A repository to read.

    repository: may contain a password. options, environment: what restic needs to open it.
    """

    repository: str = field(repr=False)
    options: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict)


def bucket(store: BackupStore, target: str, private: Path) -> Source:
    """Return the source for a bucket.

    Raises OperationError for a target on S3: restic has one set of S3 keys for both repositories.
    """
    if target.startswith("s3:"):
        message = (
            "restic cannot copy between two S3 repositories with different keys; define the target as a"
            " remote of rclone, and use --to rclone:REMOTE:BUCKET/PREFIX"
        )
        raise OperationError(message)
    access, secret = (key.get_secret_value() if key else "" for key in (store.access_key, store.secret_key))
    (private / "s3").write_text(
        f"[default]\naws_access_key_id = {access}\naws_secret_access_key = {secret}\n"
    )
    (private / "ca").write_text(store.ca_certificate or "")
    parts = ((part or "").strip("/") for part in (store.endpoint, store.bucket, store.prefix))
    unset = dict.fromkeys(
        ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE"), ""
    )
    return Source(
        repository=f"s3:{'/'.join(filter(None, parts))}",
        options=(
            *([f"--option=s3.region={store.region}"] if store.region else []),
            *([f"--cacert={private / 'ca'}"] if store.ca_certificate else []),
        ),
        environment={**unset, "AWS_SHARED_CREDENTIALS_FILE": str(private / "s3")},
    )


@contextmanager
def directory(server: Session, agent: Session, service: str) -> Iterator[Source]:
    """Yield the source for a directory, tunnelled through SSH to the REST server in `backup-store`.

    server: runs that container. agent, service: a backup agent's server and service, which has the login.
    Raises OperationError and SshError.
    """
    listing = """'{{range $id, $one := .Containers}}{{println $id $one.IPv4Address}}{{end}}'"""
    address = server.must(
        f"{require_container(_STORE)}; docker network inspect docker_gwbridge --format {listing}"
        ' | sed -n "s|^$c[0-9a-f]* \\(.*\\)/.*|\\1|p"',
        doing="finding the service backup-store",
    )

    def secret(name: str) -> str:
        command = f'{require_container(shlex.quote(service))}; docker exec "$c" cat /run/secrets/{name}'
        return agent.must(command, doing="reading the login of the backup repository").strip()

    login = urlsplit(secret("backup_repository").removeprefix("rest:"))
    # A stack that was last deployed by 0.7.0 or earlier serves plain HTTP.
    authority = secret("backup_repository_authority") if login.scheme == "https" else ""
    with server.open_channel(address.strip(), _PORT) as tried:  # restic would try for a quarter of an hour
        try:
            if authority:
                tried.settimeout(_HANDSHAKE_SECONDS)
                TlsChannel(tried, authority, _STORE)
        except (OSError, EOFError) as exc:
            message = f"no verified connection to the service {_STORE}: {exc!r}; run `galera-swarm up`"
            raise OperationError(message) from exc
    with _forwarded(server, address.strip(), authority) as port:
        account = f"{quote(login.username or '', safe='')}:{quote(login.password or '', safe='')}"
        yield Source(repository=f"rest:http://{account}@127.0.0.1:{port}/")


@contextmanager
def _forwarded(server: Session, address: str, authority: str) -> Iterator[int]:
    """Yield a port of this machine's loopback that leads to the REST server, and adds TLS if there is a CA.

    restic cannot verify that server itself: its `--cacert` would replace the CAs of the target too.
    """

    class Forward(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            near: socket.socket = self.request
            with suppress(OSError, EOFError, SshError), server.open_channel(address, _PORT) as far:
                ends = [near.fileno(), far.fileno()]
                tls = TlsChannel(far, authority, _STORE) if authority else None
                while True:
                    source = near if near.fileno() in select.select(ends, [], [])[0] else far
                    if tls and source is far:
                        near.sendall(tls.recv_arrived(_CHUNK))
                    elif data := source.recv(_CHUNK):
                        ((tls or far) if source is near else near).sendall(data)
                    else:
                        return

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Forward) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, daemon=True).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()
