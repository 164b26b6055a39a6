"""The pictures of the docs: a stack in the sandbox under light load, as a browser shows it.

tools/run python -m tests.e2e.pictures
"""

import argparse
import contextlib
import math
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import pymysql

from galera_swarm.settings.model.backup import Backup
from galera_swarm.settings.model.consul import Consul
from galera_swarm.settings.model.etcd import Etcd
from galera_swarm.settings.model.load_balancer import LoadBalancer
from galera_swarm.settings.model.monitoring import Monitoring
from galera_swarm.settings.model.service import Service
from tests.e2e.browser import browser
from tests.e2e.cloud import bring_images, sandbox_up
from tests.e2e.ledger import PATIENCE_SECONDS, Endpoint, ask, connect
from tests.e2e.stack import ROOT, Stack, temporary_stack

PICTURES = ROOT / "docs" / "pictures"
#: Each file with what its page shows, and how it is taken.
SHOWN: Mapping[str, tuple[str, dict[str, Any]]] = {
    # Without the servers, whose processors are those of this machine.
    "cluster.png": ("", {"width": 1000, "most": 2000, "before": "h2:nth-of-type(3)"}),
    "member.png": ("member", {"width": 1000, "most": 2000, "dark": True}),
    "server.png": ("server", {"width": 1000, "most": 2000}),
    "service.png": ("service", {"width": 1000, "most": 2000}),
    "phone.png": ("", {"width": 390, "most": 844, "before": "h2 + .grid > :nth-child(2)"}),
}
_ON: Mapping[str, Service] = {
    "loadBalancer": LoadBalancer(enabled=True),
    "etcd": Etcd(enabled=True),
    "consul": Consul(enabled=True),
    "backup": Backup(enabled=True),
    "monitoring": Monitoring(enabled=True),
}
_READ = "SELECT COUNT(*) FROM orders WHERE customer = %s"
_WRITE = "INSERT INTO orders (customer) VALUES (%s)"


def main(arguments: list[str] | None = None) -> int:
    """Retake the pictures; the stack is destroyed at the end."""
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.pictures", description=__doc__)
    parser.add_argument("--seconds", type=int, default=600, help="of load, before they are taken")
    seconds = parser.parse_args(arguments).seconds
    with tempfile.TemporaryDirectory() as scratch, busy_stack(Path(scratch)) as stack:
        time.sleep(seconds)
        take(stack.outputs(), PICTURES, Path(scratch))
    return 0


@contextmanager
def busy_stack(scratch: Path, **changes: Any) -> Iterator[Stack]:
    """Yield a stack with clients and a backup; it is gone at the end. changes: of its configuration."""
    on = {f"{section}__enabled": True for section in _ON}
    with sandbox_up():
        bring_images(
            *(image for service in _ON.values() for image in service.in_use(*service.IMAGES).values())
        )
        with temporary_stack("shown", scratch, **on, **changes) as stack:
            stack.up()
            with _clients(stack.outputs()):
                _backup(stack)
                yield stack


def take(outputs: Mapping[str, Any], folder: Path, scratch: Path) -> None:
    """Photograph the pages of a stack that runs."""
    folder.mkdir(exist_ok=True)
    scratch.mkdir(exist_ok=True)
    login = f"https://{outputs['monitoring']['user']}:{quote(outputs['monitoringPassword'], safe='')}@"
    page = outputs["monitoring"]["overview"].replace("https://", login)
    first = {
        "member": outputs["database"]["endpoints"][0]["member"],
        "server": outputs["servers"][0]["hostname"],
        "service": "load-balancer",
    }
    with browser(scratch / "browser", "ignore-certificate-errors") as window:
        for name, (shown, how) in SHOWN.items():
            asked = {"show": shown, "name": first[shown]} if shown else {}
            window.open(f"{page}?{urlencode({**asked, 'for': '10m'})}")
            window.picture(folder / name, **how)
            print(f"{folder / name}: {(folder / name).stat().st_size / 1000:.0f} kB", flush=True)


def _backup(stack: Stack) -> None:
    """Take a backup, and run its restore test."""
    command = [str(ROOT / "tools" / "cli")]
    for operation in ("backup", "verify-backup"):  # each prints its own errors
        subprocess.run([*command, operation, "--stack", stack.name], cwd=ROOT, check=False)


@contextmanager
def _clients(outputs: Mapping[str, Any]) -> Iterator[None]:
    """Run clients that read and write, with a load that varies over the minutes."""
    endpoints = outputs["loadBalancer"]
    password, over = outputs["databaseRootPassword"], threading.Event()
    writer, *readers = (
        Endpoint("shop", endpoint["host"], int(endpoint["port"]))
        for endpoint in [endpoints["writer"][0], *endpoints["reader"]]
    )
    ask(writer, password, "CREATE TABLE demo.orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT)")
    threads = [
        threading.Thread(target=_work, args=(endpoint, password, sql, pause, over), daemon=True)
        for endpoint, sql, pause in [(writer, _WRITE, 0.06), *((reader, _READ, 0.03) for reader in readers)]
    ]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def _work(endpoint: Endpoint, password: str, sql: str, pause: float, over: threading.Event) -> None:
    """Run a statement until the end, reconnecting if the connection is lost."""
    number = 0
    while not over.is_set():
        with contextlib.suppress(pymysql.err.MySQLError, OSError):
            connection = connect(endpoint, password, "demo", seconds=PATIENCE_SECONDS)
            while not over.wait(pause * (1.5 + math.sin(time.monotonic() / 40))):
                number += 1
                with connection.cursor() as cursor:
                    cursor.execute(sql, (number % 50,))
        over.wait(1)


if __name__ == "__main__":
    sys.exit(main())
