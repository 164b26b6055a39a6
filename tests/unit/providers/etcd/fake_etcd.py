"""A fake etcd cluster: servers whose volumes are directories, and one shared member list."""

import json
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from providers.ssh import Completed, Session, Target, UnreachableError
from tests.unit.providers.plain_shell import run_here

_DOCKER = """#!/bin/sh
root=${0%/*}
case "$1 $2" in
"volume ls") name=${5#name=^}; name=${name%\\$}; [ -d "$root/volumes/$name" ] && echo "$name"; exit 0 ;;
"volume create") mkdir -p "$root/volumes/$3"; echo "$3" ;;
"volume inspect") echo "$root/volumes/$5" ;;
"ps -aq") echo container ;;
"ps -q") ;;
"run --rm")
    case "$*" in
    *" snapshot status "*) printf '{"hash":1,"version":"%s"}' "$(cat "$root/data_line")" ;;
    *) echo "etcd Version: ${9##*:v}" ;;
    esac ;;
"logs --tail") cat "$root/log" 2>/dev/null; exit 0 ;;
*) echo "unexpected: $*" >&2; exit 9 ;;
esac
"""
_ETCDCTL = re.compile(r'exec docker exec "\$c" etcdctl --command-timeout=\d+s (.*)$', re.MULTILINE)


@dataclass
class Entry:
    """A member in the cluster's list."""

    member_id: int
    name: str
    url: str
    is_learner: bool = False

    @property
    def client_url(self) -> str:
        """Return where clients reach it."""
        return self.url.replace(":2380", ":2379")


class FakeEtcdServer(Session):
    """One server: a real shell for its volume, the model for etcdctl."""

    def __init__(self, cluster: FakeEtcd, root: Path, number: int) -> None:
        self.name, self.root, self.cluster = f"10.141.0.{number}", root, cluster
        self.member, self.url = f"etcd-{number}", f"https://10.141.0.{number}:2380"
        self.is_up, self.is_running = True, False
        self.version = "3.6.6"
        self.storage = ""
        """The storage version of its data; empty for that of its own release series."""
        (root / "volumes").mkdir(parents=True)
        (root / "docker").write_text(_DOCKER)
        (root / "docker").chmod(0o755)

    @property
    def volume(self) -> Path:
        return self.root / "volumes" / "etcd-data"

    @property
    def config(self) -> dict[str, Any]:
        return dict(json.loads((self.volume / "etcd.yaml").read_text()))

    def start(self) -> None:
        """Start like the container: read the configuration, create data, and claim the entry with its peer
        URL.
        """
        config = self.config
        if config["initial-cluster-state"] == "new" and not self.has_data:
            self.cluster.add(self.member, self.url)
        (self.volume / "data" / "member").mkdir(parents=True, exist_ok=True)
        for entry in self.cluster.entries:
            if entry.url == self.url:
                entry.name = self.member
        self.is_running = True

    @property
    def has_data(self) -> bool:
        return (self.volume / "data" / "member").exists()

    def leave_data_of(self, line: str) -> None:
        """Stop the container, and leave data of this storage version, such as `3.6.0`."""
        (self.volume / "data" / "member").mkdir(parents=True, exist_ok=True)
        (self.root / "data_line").write_text(line)
        self.is_running = False

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        words = _ETCDCTL.search(command)
        if words:
            return self.cluster.etcdctl(self, shlex.split(words[1]))
        return run_here(self.root, command, stdin=stdin, timeout_seconds=timeout_seconds)


class FakeEtcd:
    """Servers `10.141.0.1` and on, each of which may carry `etcd-1` and on."""

    def __init__(self, root: Path, count: int) -> None:
        self.servers = [FakeEtcdServer(self, root / f"db{n}", n) for n in range(1, count + 1)]
        self.entries: list[Entry] = []
        self.refusals = 0
        """How many more promotions the leader refuses because the learner is behind."""
        self.unsettled = 0
        """How many more membership changes are refused as too early."""
        self.leaderless = 0
        """How many more requests find no leader."""
        self.unheard = 0
        """How many more membership changes succeed but report a timeout."""
        self.growth = 0
        """Bytes by which the data grow from one answer to the next."""
        self.alarms: list[str] = []
        """The active alarms. With any of them, etcdctl reports every member as unhealthy."""
        self.needs_an_entry: FakeEtcdServer | None = None
        """A member that has received a snapshot of a long log, and serves no client until the next entry."""
        self.expired: set[FakeEtcdServer] = set()
        """Members whose certificate has expired: no member and no client connects to them."""
        self._bytes = 20480
        self._ids = iter(range(0xA0000000000001, 0xA0000000000100))

    def add(self, name: str, url: str, *, is_learner: bool = False) -> Entry:
        entry = Entry(next(self._ids), name, url, is_learner)
        self.entries.append(entry)
        return entry

    def running(self, entry: Entry) -> bool:
        return any(
            server.url == entry.url and server.is_running and server.is_up and server not in self.expired
            for server in self.servers
        )

    @property
    def has_majority(self) -> bool:
        voters = [entry for entry in self.entries if not entry.is_learner]
        return sum(map(self.running, voters)) * 2 > len(voters)

    def grow(self, count: int) -> None:
        """Build a cluster of that many running members."""
        for server in self.servers[:count]:
            server.volume.mkdir(exist_ok=True)
            self.add(server.member, server.url)
            (server.volume / "data" / "member").mkdir(parents=True)
            (server.volume / "etcd.yaml").write_text('{"initial-cluster-state": "existing"}')
            server.is_running = True

    @contextmanager
    def connect(self, target: Target, *, deadline_seconds: float) -> Iterator[FakeEtcdServer]:
        server = next(server for server in self.servers if server.name == target.host)
        if not server.is_up:
            message = f"no SSH session to {target}"
            raise UnreachableError(message)
        yield server

    def served_until(self, server: FakeEtcdServer, host: str, port: int) -> datetime | None:
        """Return the certificate at the peer port, which is open as soon as the member runs."""
        shows = next(peer for peer in self.servers if peer.url == f"https://{host}:{port}")
        if not (shows.is_running and shows.is_up):
            return None
        return datetime.now(UTC) + timedelta(days=-1 if shows in self.expired else 700)

    def peers(self, count: int) -> list[dict[str, Any]]:
        return [
            {"name": peer.member, "ssh": {"host": peer.name, "privateKey": "p"}, "peer_url": peer.url}
            for peer in self.servers[:count]
        ]

    def etcdctl(self, server: FakeEtcdServer, words: list[str]) -> Completed:
        if not server.is_running:
            return _failed("no container of it runs")
        if server in self.expired or (self.expired and not self.has_majority):
            return _failed("context deadline exceeded")
        if server is self.needs_an_entry:
            return _failed("context deadline exceeded")
        mine = next((entry for entry in self.entries if entry.url == server.url), None)
        if words[:2] == ["endpoint", "status"]:
            return (
                _succeeded([{"Status": self._status(server, mine)}])
                if mine
                else _failed("member was removed")
            )
        if self.leaderless:
            self.leaderless -= 1
            return _failed("etcdserver: no leader")
        if not self.has_majority or mine is None or mine.is_learner:
            return _failed("context deadline exceeded")
        if words[:2] == ["endpoint", "health"]:
            queried = self.entries if "--cluster" in words else [mine]
            return self._health([entry for entry in queried if entry.name])
        if words[0] == "member" and words[1] in ("add", "remove") and self.unsettled:
            self.unsettled -= 1
            return _failed("etcdserver: unhealthy cluster")
        if words[:2] == ["lease", "grant"]:
            self.needs_an_entry = None
            return _succeeded("granted")
        if words[:2] == ["member", "add"]:
            added = self.add("", words[3].removeprefix("--peer-urls="), is_learner="--learner" in words)
            return self._confirm({"member": {"ID": added.member_id}, **self._list()})
        if words[:2] == ["member", "list"]:
            return _succeeded(self._list())
        entry = next(entry for entry in self.entries if f"{entry.member_id:x}" == words[2])
        if words[1] == "remove":
            self.entries.remove(entry)
            return self._confirm("done")
        if words[1] == "update":
            entry.url = words[3].removeprefix("--peer-urls=")
        elif self.refusals:
            self.refusals -= 1
            return _failed("can only promote a learner member which is in sync with leader")
        else:
            entry.is_learner = False
        return _succeeded("done")

    def _confirm(self, answer: Any) -> Completed:
        """Return the answer to a membership change that has taken effect."""
        if self.unheard:
            self.unheard -= 1
            return _failed("etcdserver: request timed out, possibly due to previous leader failure")
        return _succeeded(answer)

    def _health(self, queried: list[Entry]) -> Completed:
        """Return the JSON on stdout, and status 1 if any endpoint has an error, as of 3.6.6."""
        health: list[dict[str, Any]] = []
        for entry in queried:
            error = "".join(f"{alarm} " for alarm in self.alarms)
            error = f"Active Alarm(s): {error}" if error else ""
            if not self.running(entry):
                error = "context deadline exceeded"
            elif entry.is_learner:
                error = "etcdserver: rpc not supported for learner"
            health.append({"endpoint": entry.client_url, "health": not error, "took": "1ms"})
            if error:
                health[-1]["error"] = error
        is_sick = any("error" in report for report in health)
        return Completed(
            exit_status=int(is_sick),
            stdout=json.dumps(health),
            stderr="Error: unhealthy cluster" if is_sick else "",
        )

    def _status(self, server: FakeEtcdServer, mine: Entry) -> dict[str, Any]:
        self._bytes += self.growth
        return {
            "header": {"cluster_id": 0xC1, "member_id": mine.member_id},
            "version": server.version,
            "storageVersion": server.storage or f"{server.version.rpartition('.')[0]}.0",
            "dbSize": self._bytes,
            "leader": 1 if self.has_majority and not self.leaderless else 0,
            "isLearner": mine.is_learner,
        }

    def _list(self) -> dict[str, Any]:
        return {
            "header": {"cluster_id": 0xC1},
            "members": [
                {
                    "ID": entry.member_id,
                    "name": entry.name,
                    "peerURLs": [entry.url],
                    "clientURLs": [entry.client_url] if entry.name else [],
                    "isLearner": entry.is_learner,
                }
                for entry in self.entries
            ],
        }


def _succeeded(answer: Any) -> Completed:
    return Completed(exit_status=0, stdout=json.dumps(answer), stderr="")


def _failed(reason: str) -> Completed:
    return Completed(exit_status=1, stdout="", stderr=reason)
