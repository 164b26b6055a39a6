"""The members of a deployed stack, and faults injected directly on their servers."""

import functools
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from galera_swarm.cli.operations.drill.crash import Victim, crash, kill
from tests.e2e.cloud import docker, node_container
from tests.e2e.ledger import Endpoint, ask, endpoints_of, synced, wsrep
from tests.e2e.stack import await_condition

VOLUME = "/var/lib/docker/volumes/galera-data/_data"

#: How long three members may take to come back before a test or measurement gives up.
PATIENCE_SECONDS = 180.0


@dataclass(frozen=True)
class Member:
    """One member, its server, and the container that is that server.

    place_label: the node label that places a task of a shared service there; None with a service of its own.
    """

    name: str
    hostname: str
    container: str
    endpoint: Endpoint
    service: str
    place_label: str | None


def _nothing() -> None:
    """Do nothing. This is the default callback for waits."""


@dataclass(frozen=True)
class Cluster:
    """The members in their order; the first server is a manager."""

    members: Sequence[Member]
    password: str
    uuid: str

    @classmethod
    def of(cls, outputs: dict[str, Any]) -> Cluster:
        """Return the cluster that a stack's outputs describe."""
        hosts = {
            member["member"]: (host["hostname"], member["service"])
            for host in outputs["access"]["hosts"]
            for member in host["members"]
        }
        is_homogeneous = outputs["database"]["mode"] == "homogeneous"
        return cls(
            members=[
                Member(
                    name=endpoint.member,
                    hostname=hosts[endpoint.member][0],
                    container=node_container(hosts[endpoint.member][0]),
                    endpoint=endpoint,
                    service=hosts[endpoint.member][1],
                    place_label=f"galera-swarm.seat.{hosts[endpoint.member][1]}" if is_homogeneous else None,
                )
                for endpoint in endpoints_of(outputs)
            ],
            password=outputs["databaseRootPassword"],
            uuid=outputs["database"]["clusterUuid"],
        )

    @property
    def endpoints(self) -> list[Endpoint]:
        return [member.endpoint for member in self.members]

    def on(self, member: Member, command: str) -> str:
        """Return the output of a shell command on the member's server, bypassing SSH and the firewall."""
        return docker("exec", member.container, "sh", "-c", command)

    def status(self, member: Member) -> dict[str, str]:
        """Return the member's wsrep status; empty when it does not answer."""
        return wsrep(member.endpoint, self.password)

    def ask(self, member: Member, sql: str) -> list[tuple[Any, ...]]:
        """Return the rows of one statement on one member."""
        return ask(member.endpoint, self.password, sql)

    def writer_first(self) -> list[Member]:
        """Wait until a member takes the writes, and return it, followed by the others in their order."""
        found: dict[Member, int] = {}

        def has_writer() -> bool:
            found.update(
                {member: self.ask(member, "SELECT @@read_only + 0")[0][0] for member in self.members}
            )
            return sum(found.values()) == len(found) - 1

        await_condition("one writer", has_writer, PATIENCE_SECONDS)
        return sorted(found, key=found.__getitem__)

    def containers(self) -> dict[str, str]:
        """Return the container of each member, and since when it runs."""
        command = "docker inspect --format '{{.Id}} {{.State.StartedAt}}' $(docker ps -q --filter %s)"
        return {member.name: self.on(member, command % of_service(member)) for member in self.members}

    def synced(self) -> bool:
        return synced(self.endpoints, self.password)

    def await_synced(
        self, timeout: float = PATIENCE_SECONDS, meanwhile: Callable[[], None] = _nothing
    ) -> float:
        """Wait until all members are Synced in one Primary component; returns the seconds it took.

        meanwhile: called at each poll.
        """

        def are_synced() -> bool:
            meanwhile()
            return self.synced()

        try:
            return await_condition("all members Synced", are_synced, timeout, every=0.1)
        except AssertionError as exc:
            states = "\n".join(f"{member.name}:\n{self.evidence(member)}" for member in self.members)
            message = f"{exc}; the members say:\n{states}"
            raise AssertionError(message) from exc

    def await_fallen(self) -> None:
        """Wait until the members are not all Synced, which means that the fault has been noticed."""
        await_condition("the fall", lambda: not self.synced(), timeout=30, every=0.05)

    def kill(self, *members: Member) -> None:
        """Kill the members' database processes with SIGKILL, as close together as the machine allows."""
        kill(self._victims(members))

    def crash(self, *members: Member, timeout: float = PATIENCE_SECONDS) -> float:
        """Kill them and wait until all members are Synced again; the seconds it took."""
        return crash(self._victims(members), lambda: self.await_synced(timeout))

    def _victims(self, members: Sequence[Member]) -> list[Victim]:
        return [Victim(member.name, member.service, functools.partial(self.on, member)) for member in members]

    def start(self, *members: Member) -> None:
        """Ask the swarm for a task of each member, without waiting for it."""
        self.await_managers()
        self.on(self.members[0], " && ".join(_switched(member, on=True) for member in members))

    def stop(self, *members: Member) -> None:
        """Stop members gracefully through the swarm, and wait until their containers are gone."""
        self.await_managers()
        self.on(self.members[0], " && ".join(_switched(member, on=False) for member in members))
        for member in members:
            await_condition(
                f"the end of {member.name}", functools.partial(self._is_gone, member), timeout=120, every=0.1
            )

    def await_managers(self) -> float:
        """Wait until the swarm has a leader, which is elected some time after its managers reconnect."""
        command = "docker node ls >/dev/null 2>&1 && echo yes || true"
        return await_condition(
            "the swarm's leader", lambda: bool(self.on(self.members[0], command)), timeout=180
        )

    def await_recovered(self, timeout: float = PATIENCE_SECONDS) -> float:
        """Wait like `await_synced`, and then until the swarm has finished its restarts."""
        took = self.await_synced(timeout)
        self._await_settled()
        self.await_synced(timeout)
        return took

    def _await_settled(self) -> float:
        """Wait until the swarm sees every node, and runs every task that should run.

        After losing most of its managers, the swarm recovers later than the members, and then restarts the
        tasks of a server that it had missed: that member runs, but is about to be stopped again. `service ls`
        counts it as running all along, so this asks for the tasks' desired state.
        """
        self.await_managers()
        command = (
            "docker node ls --format 'node {{.Status}}'; docker service ls --format 'wanted {{.Replicas}}';"
            " docker service ps $(docker service ls -q) --filter desired-state=running"
            " --format 'task {{.CurrentState}}' || true"
        )
        states: list[str] = []

        def is_whole() -> bool:
            states[:] = self.on(self.members[0], command).splitlines()
            return _is_whole(states)

        try:
            return await_condition("a swarm that misses nothing", is_whole, timeout=180)
        except AssertionError as exc:
            message = f"{exc}; it says:\n" + "\n".join(states)
            raise AssertionError(message) from exc

    def _is_gone(self, member: Member) -> bool:
        """Return whether no container runs, and none is about to: the swarm completes a start before it stops
        it.
        """
        tasks = f"docker service ps {member.service} --filter node={member.hostname}"
        states = self.on(self.members[0], tasks + " --format '{{.CurrentState}}'")
        return not re.search("Ready|Starting|Running", states) and not self.on(
            member, f"docker ps -q --filter {of_service(member)}"
        )

    def wipe(self, member: Member) -> None:
        """Remove everything from a stopped member's data volume."""
        self.on(member, f"find {VOLUME} -mindepth 1 -delete")

    def has_data(self, member: Member) -> bool:
        found = self.on(member, f"ls -A {VOLUME} | grep -cE '^(ibdata1|grastate.dat|mysql)$' || true")
        return int(found) > 0

    def log(self, member: Member) -> str:
        """Return the whole log of the member's running container."""
        return self.on(member, f"docker logs $(docker ps -q --filter {of_service(member)}) 2>&1")

    def evidence(self, member: Member, lines: int = 12) -> str:
        """Return the last status lines of the member's newest container."""
        return self.on(
            member,
            f"c=$(docker ps -aq --filter {of_service(member)} | head -n 1);"
            f" [ -z \"$c\" ] || docker logs --tail 400 $c 2>&1 | grep '^galera-swarm: ' | tail -n {lines}",
        )


def _switched(member: Member, *, on: bool) -> str:
    """Return the command on a manager that starts the member, or stops it gracefully.

    A service that already has that replica count is left alone: an update would make the swarm forget a task
    that waits for its server (moby/moby#53722).
    """
    if member.place_label is None:
        wanted, number = int(on), "{{.Spec.Mode.Replicated.Replicas}}"
        has_it = f"[ \"$(docker service inspect --format '{number}' {member.service})\" = {wanted} ]"
        return f"{{ {has_it} || docker service scale --detach {member.service}={wanted}; }}"
    change = f"--label-add {member.place_label}=yes" if on else f"--label-rm {member.place_label}"
    return f"docker node update {change} {member.hostname}"


def of_service(member: Member) -> str:
    """Return the filter of `docker ps` that selects the member's containers."""
    return f"label=com.docker.swarm.service.name={member.service}"


def _is_whole(states: Sequence[str]) -> bool:
    """Return whether all nodes are ready and all tasks run.

    Of lines such as `node Ready`, `wanted 3/3 (max 1 per node)`, `task Running 5 seconds ago`.
    """
    found: dict[str, list[str]] = {"node": [], "wanted": [], "task": []}
    for line in states:
        kind, state, *_ = line.split()
        found[kind].append(state)
    wanted = sum(int(count.partition("/")[2]) for count in found["wanted"])
    return set(found["node"]) == {"Ready"} and found["task"] == ["Running"] * wanted
