"""A stack with every service, and what its three servers answer while it is healthy or broken."""

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

import pytest

from galera_swarm.cli.client.consistency import Findings, Incident
from galera_swarm.cli.client.declared import Declared
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.stack import DeployedStack
from galera_swarm.cli.status import (
    aerospike,
    alerts,
    backup,
    balancers,
    consul,
    etcd_members,
    live,
    replication,
    site,
)
from galera_swarm.cli.status.addresses import planned_probes
from galera_swarm.cli.status.certificates import ShownNow
from galera_swarm.cli.status.costs import CostsNow
from galera_swarm.cli.status.view import View
from galera_swarm.services.checks.checks_agent.report import Compared, Report
from providers.galera.reports import Report as Reason
from providers.replication import AgentReport
from providers.softlayer.price import Price

UUID = "7f3a1c52-ea41-11f1-9d0c-0242ac110002"
AT = datetime(2026, 12, 26, 20, 22, 55, tzinfo=UTC)
_LOG = tuple(f"galera-swarm: waiting for a Primary component, attempt {number}" for number in range(12))
_PER_SERVER = ("galera", "load-balancer", "etcd", "aerospike", "consul", "backup", "replication")


@dataclass(frozen=True, kw_only=True)
class FakeCluster:
    """A fake stack.

    dead: the numbers of the servers without power. parked: those of the members that wait on a working
    server.

    stopped: the services without a container. member, checked: further fields of those reports.
    backups: the state of the last backup. prefix: of the host names, which have 40 characters by default.
    """

    dead: tuple[int, ...] = ()
    parked: tuple[int, ...] = ()
    voted_out: tuple[int, ...] = ()
    stopped: tuple[str, ...] = ()
    backups: str = "good"
    prefix: str = "production-frankfurt-database-server-0"
    size: int = 3
    member: dict[str, Any] = field(default_factory=dict)
    checked: dict[str, Any] = field(default_factory=dict)

    @property
    def servers(self) -> dict[int, str]:
        return {number: f"{self.prefix}-{number}" for number in range(1, self.size + 1)}

    @property
    def synced(self) -> list[int]:
        left = [number for number in self.servers if number not in (*self.dead, *self.parked)]
        return left if 2 * len(left) > self.size else []

    def install(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Answer in place of Pulumi and of the servers."""
        services = dict.fromkeys(self._replicas(), 1)
        monkeypatch.setattr(DeployedStack, "all_outputs", lambda *_, **__: self.outputs())
        monkeypatch.setattr(DeployedStack, "config", lambda *_: {})
        monkeypatch.setattr(
            "galera_swarm.cli.status.report.read_declared", lambda _: Declared(services=services)
        )
        prices = dict.fromkeys(
            self.servers.values(), Price(hourly=Decimal("0.123"), monthly=Decimal("89.79"))
        )
        monkeypatch.setattr("galera_swarm.cli.status.report.ask_costs", lambda *_: CostsNow(prices=prices))
        monkeypatch.setattr(live, "_ask", self._answer)

    def outputs(self) -> Any:
        def each(port: int, **more: str) -> list[dict[str, Any]]:
            return [
                {"server": name, "host": f"10.141.100.{100 + n}", "port": float(port)}
                | {key: f"{value}-{n}" for key, value in more.items()}
                for n, name in self.servers.items()
            ]

        hosts = [
            {
                "hostname": name,
                "address": "127.0.0.1",
                "hostKey": "k k",
                "member": f"galera-{n}",
                "nodeId": name,
            }
            for n, name in self.servers.items()
        ]
        servers = [
            {
                "hostname": endpoint["server"],
                "id": 100007.0,
                "privateIp": endpoint["host"],
                "datacenter": "fra02",
            }
            for endpoint in each(22)
        ]
        return {
            "access": {"keyFile": __file__, "hosts": hosts},
            "servers": servers,
            "swarm": {"managers": list(self.servers.values())},
            "databaseRootPassword": "",
            "database": {
                "clusterName": "galera",
                "clusterUuid": UUID,
                "writers": "one",
                "endpoints": [entry | {"memberPort": 13306.0} for entry in each(3306, member="galera")],
            },
            "loadBalancer": {"writer": each(3307), "reader": each(3308), "stats": each(8404)},
            "etcd": {"members": each(2379, name="etcd")},
            "aerospike": dict.fromkeys(("nodes", "endpoints"), each(3000, node="aerospike")),
            "consul": {"servers": list(self.servers.values()), "endpoints": each(8501), "httpPort": 8500},
            "wordpress": {"endpoints": each(80)},
            "backup": {"agents": each(0, service="backup")},
            "replication": {"agents": each(0, service="replication")},
            "monitoring": {"server": self.servers[1]},
            "checks": {"service": "cluster-checks"},
        }

    def _replicas(self) -> dict[str, str]:
        stopped = {f"{kind}-{n}" for kind in _PER_SERVER for n in self.dead}
        stopped |= {f"galera-{n}" for n in self.parked} | {*self.stopped}
        names = [f"{kind}-{n}" for kind in _PER_SERVER for n in self.servers]
        return {
            name: "0/1" if name in stopped else "1/1" for name in (*names, "monitoring", "cluster-checks")
        }

    def _answer(self, host: Host, outputs: Any, _declared: Declared) -> live._Answer:
        name, number = host.name, int(host.name.rpartition("-")[2])
        probes = [probe for probe in planned_probes(outputs) if probe.source == name]
        rows = self._rows(name, number)
        if number in self.dead:
            return live._Answer(
                hostname=name,
                problem=f"no SSH session to 10.141.100.{100 + number}: timed out",
                is_reachable=False,
                members=(live.MemberNow(member=f"galera-{number}", server=name),),
                rows={view: view.silent(name, view.places(outputs)[name]) for view in rows},
                probes=tuple(probes),
            )
        has_leader = 2 * len(self.dead) < self.size
        balancing = [n for n in self.servers if self._replicas()[f"load-balancer-{n}"] == "1/1"]
        serving = [self.servers[n] for n in balancing if self.synced]
        nodes = [
            {
                "ID": name,
                "Hostname": name,
                "Status": "Down" if n in self.dead else "Ready",
                "Availability": "Active",
            }
            for n, name in self.servers.items()
        ]
        services = [
            {"Name": name, "Replicas": count, "Image": "x"} for name, count in self._replicas().items()
        ]
        compared = Compared(time=AT.timestamp(), whole=AT.timestamp(), members=["galera-1", "galera-2"])
        checked = {"time": AT.timestamp(), "blind": "no member answers" * (not self.synced), **self.checked}
        return live._Answer(
            hostname=name,
            is_swarm_silent=not has_leader,
            nodes=tuple(nodes * has_leader),
            services=tuple(services * has_leader),
            members=(self._member(name, number),),
            rows=rows,
            certificates=(ShownNow(service="database", server=name, until=AT + timedelta(days=9000)),),
            probes=tuple(replace(p, problem="" if p.server in serving else "timed out") for p in probes),
            checked=Report(size=self.size, schemas=compared, rows=compared, **checked),
        )

    def _member(self, server: str, number: int) -> live.MemberNow:
        member = live.MemberNow(member=f"galera-{number}", server=server, uuid=UUID, seqno="1040")
        if number in self.voted_out:
            vote = {"position": "u:7", "votes": "galera-1: success", "statement": "ALTER TABLE t ADD c INT"}
            incident = Incident(time=1798288069, is_new=True, data="kept", **vote)
            member = replace(member, findings=Findings(incidents=(incident,)))
        if number in self.synced:
            return replace(
                member, state="Synced", status="Primary", size=str(len(self.synced)), **self.member
            )
        if number in self.parked:
            reason = Reason(code="no-primary", text="it waits for a Primary component")
            return replace(member, state="parked", reason=reason, evidence=_LOG)
        return replace(member, state="Initialized", status="non-Primary", size="1", evidence=_LOG)

    def _rows(self, name: str, number: int) -> dict[View, Any]:
        alive = self.size - len(self.dead)
        has_quorum = 2 * alive > self.size
        trouble = "" if self.backups == "good" else "the repository does not answer"
        health = [
            backup.Health(what=what, at=AT, state="good") for what in ("proof", "log")[: 1 + (number == 1)]
        ]
        health.append(backup.Health(what="backup", at=AT, state=self.backups, trouble=trouble))
        writer = f"galera-{self.synced[0]}" if self.synced else "none"
        rows = {
            balancers.VIEW: balancers.BalancerNow(server=name, state="up", writer=writer),
            etcd_members.VIEW: etcd_members.EtcdNow(
                member=f"etcd-{number}",
                server=name,
                state="follower" if has_quorum else "no leader",
                health="healthy" if has_quorum else "unhealthy",
            ),
            aerospike.VIEW: aerospike.AerospikeNow(
                server=name, node=f"aerospike-{number}", state="joined", size=str(alive)
            ),
            site.VIEW: site.SiteNow(server=name, fault="" if self.synced else "HTTP 503"),
            consul.VIEW: consul.AgentNow(
                server=name, answers=True, leader="10.141.100.101:8300" * has_quorum
            ),
            replication.VIEW: AgentReport(server=name, state="detached" if number == 1 else "idle"),
            backup.VIEW: backup.AgentNow(server=name, health=tuple(health)),
        }
        for view in (balancers.VIEW, etcd_members.VIEW):
            if (place := view.places(self.outputs())[name]) in self.stopped:
                rows[view] = view.silent(name, place)
        return rows | ({alerts.VIEW: alerts.AlertsNow(server=name)} if number == 1 else {})
