"""The outputs of a stack, fake servers that answer for its members, and the screen that results."""

import json
from pathlib import Path
from typing import Any

from galera_swarm.cli.status.live import MemberNow, StackNow, ask_stack
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.screen import screen
from providers.ssh import Completed, Session
from tests.printed import piped

HOSTS = ("db-1", "db-2", "db-3")
UUID, OTHER = "11111111-0000-0000-0000-111111111111", "22222222-0000-0000-0000-222222222222"
SYNCED = (
    "wsrep_local_state_comment=Synced\nwsrep_cluster_status=Primary\nwsrep_cluster_size=3\n"
    f"wsrep_cluster_state_uuid={UUID}\n"
)
LOG = "galera-swarm: parked for 60 s: no Primary\ngalera-swarm:   galera-3 silent\n"


def ok(stdout: str) -> Completed:
    return Completed(exit_status=0, stdout=stdout, stderr="")


#: Each docker command hangs until its time is up.
LOCKED = Completed(exit_status=124, stdout="", stderr="")


class FakeServer(Session):
    """A server that returns the given answer for its member; the first one is a manager."""

    def __init__(self, name: str, member: Completed) -> None:
        self.name, self._member = name, member

    def run(self, command: str, **_how: Any) -> Completed:
        if command == "sh":
            return ok("root=/d\nawaited=/var/lib/docker\ntime=" if self._member is LOCKED else "time=")
        if "docker node ls" in command and self._member is not LOCKED:
            rows = [{"Hostname": host, "Status": "Ready", "Availability": "Active"} for host in HOSTS]
            return (
                ok("\n".join(map(json.dumps, rows)))
                if self.name == "10.0.0.1"
                else Completed(exit_status=1, stdout="", stderr="not a manager")
            )
        if "probe()" in command:
            return ok("".join(f"10.0.0.{n}:3306 connected 5a 00 00 00 0a\n" for n in (1, 2, 3)))
        if "docker service ls" in command:
            return ok(json.dumps({"Name": "mine", "Replicas": "2/2", "Image": "nginx"}))
        return ok(LOG) if "docker logs" in command else self._member


def outputs(**more: Any) -> dict[str, Any]:
    numbered = list(enumerate(HOSTS, 1))
    return {
        "access": {
            "keyFile": __file__,
            "hosts": [
                {
                    "hostname": host,
                    "address": f"10.0.0.{n}",
                    "hostKey": "k k",
                    "members": [{"member": f"galera-{n}", "service": f"galera-{n}"}],
                }
                for n, host in numbered
            ],
        },
        "servers": [
            {"hostname": host, "id": 100.0 + n, "privateIp": f"10.0.0.{n}", "datacenter": "tor01"}
            for n, host in numbered
        ],
        "database": {
            "clusterName": "galera",
            "clusterUuid": UUID,
            "endpoints": [
                {"member": f"galera-{n}", "host": f"10.0.0.{n}", "port": 3306.0, "memberPort": 13306.0}
                for n, _ in numbered
            ],
        },
        **more,
    }


def asked(tmp_path: Path, given: dict[str, Any]) -> StackNow:
    return ask_stack(given)


def shown(given: dict[str, Any], now: StackNow) -> list[str]:
    return piped(*screen(Report(stack="dev", outputs=given, now=now)))


MEMBER = MemberNow(member="galera-1", server="db-1", state="Synced", status="Primary", size="1", uuid=UUID)
WELL = StackNow(answering=frozenset(), nodes=(), services=(), members=(MEMBER,))
