"""Implements `galera-swarm patch`: installs OS updates on one drained server at a time, the writer last.

A run keeps no state on the workstation. The swarm knows which server is drained, and each server knows what
it has pending, so a run that was killed is continued by the next.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace

from galera_swarm.cli.client.readiness import Readiness
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.cli.operations.patch.server import Server, Updates
from galera_swarm.cli.operations.patch.swarm import Swarm
from galera_swarm.settings.last_copy import Volatile, judge_restart
from galera_swarm.workstation.progress import print_message, step
from providers.patience import DATA_SECONDS, NotYet, Patience
from providers.ssh import SshError
from providers.swarm.docker_releases import derives_other_keys

#: How long a transient problem may take to clear before a server is taken out.
SETTLE_SECONDS = 60.0
_ASKED = "--reboot was given"


@dataclass(frozen=True, kw_only=True)
class Patching:
    """One run of `patch`.

    servers: all of the stack, by name. chosen: the names of those to patch.
    readiness: checks the stack's health, leaving out the named server, which is drained.
    fragile: for each server, the services that would stop working without it.
    volatile: the data that exists only in running containers.
    silenced: keeps the alerts about the named server quiet.
    unlocked: ends the lock's session on the named server, which would count as a user of replaced files.
    encrypted: whether the overlay network is encrypted.
    """

    servers: Mapping[str, Server]
    chosen: Sequence[str]
    swarm: Swarm
    readiness: Callable[[str | None], Readiness]
    fragile: Mapping[str, Sequence[str]]
    volatile: Sequence[Volatile]
    silenced: Callable[[str], AbstractContextManager[object]]
    unlocked: Callable[[str], AbstractContextManager[object]] = nullcontext
    encrypted: bool = False
    reboot: bool = False
    allow_downtime: bool = False

    def preview(self) -> None:
        """Print what `run` would do. Only the package lists change. Raises OperationError."""
        plan = self._survey(self.chosen, lambda server: server.updates("refresh_lists"))
        for name, updates in plan.items():
            print_message(
                f"{name}: {_described(replace(updates, reboot=updates.reboot or _ASKED * self.reboot))}"
            )
        self._refuse_other_keys(plan)

    def run(self) -> None:
        """Patch the chosen servers. Raises OperationError or SshError at the first problem."""
        drained = self.swarm.interrupted()
        for name in drained:
            with step(f"{name}: an earlier run left it drained; waiting for it to answer"):
                self.servers[name].await_boot()
        plan = self._survey(list(dict.fromkeys([*drained, *self.chosen])), self._prepare)
        for name, updates in plan.items():
            print_message(f"{name}: {_described(updates)}")
        due = [name for name in plan if name in drained or plan[name] != Updates()]
        self._refuse_other_keys(plan)
        self._refuse_loss(name for name in due if name not in drained)
        self._refuse_downtime(name for name in due if name not in drained)
        patched, rebooted = len(due), 0
        while due:
            out = next((name for name in due if name in drained), None)
            with step("Checking every quorum"):
                ready = self._await_ready(out, SETTLE_SECONDS)
            name = out or min(due, key=ready.rank)
            with self.unlocked(name), self.silenced(name):
                rebooted += self._patch(self.servers[name])
            due.remove(name)
        for name in self.chosen:
            self.servers[name].forget_reboot()
        print_message(
            f"{patched} of {len(plan)} servers patched, {rebooted} rebooted" if patched else "nothing to do"
        )

    def _survey(self, names: Sequence[str], ask: Callable[[Server], Updates]) -> dict[str, Updates]:
        with step("Checking for updates"), ThreadPoolExecutor(max_workers=8) as pool:
            return dict(zip(names, pool.map(ask, (self.servers[name] for name in names)), strict=True))

    def _prepare(self, server: Server) -> Updates:
        """Download the updates while the server is still in service, and return its pending work."""
        updates = server.updates("restrain_automatic_updates", "refresh_lists", "download_updates")
        if self.reboot and server.name in self.chosen:
            server.want_reboot()
        return self._with_requested_reboot(server, updates)

    def _with_requested_reboot(self, server: Server, updates: Updates) -> Updates:
        is_requested = self.reboot and not updates.reboot and server.is_reboot_pending()
        return replace(updates, reboot=_ASKED) if is_requested else updates

    def _refuse_other_keys(self, plan: Mapping[str, Updates]) -> None:
        """Refuse a Docker update that changes how the keys of the encrypted network are derived."""
        changes = [
            f"{name} from {' to '.join(updates.docker)}"
            for name, updates in plan.items()
            if len(set(map(derives_other_keys, updates.docker))) > 1
        ]
        if changes and self.encrypted and len(self.servers) > 1:
            message = (
                f"Docker would go on {', '.join(changes)}, and these releases cannot share an encrypted"
                " network. Nothing was installed; hold Docker's packages back, or upgrade all servers"
                " together (docs/how-to/upgrade-docker.md)"
            )
            raise OperationError(message)

    def _refuse_loss(self, names: Iterable[str]) -> None:
        for name in names:
            if refusal := judge_restart(self.volatile, [name]).refusal:
                message = f"nothing was installed, because draining {name} {refusal}"
                raise OperationError(message)

    def _refuse_downtime(self, names: Iterable[str]) -> None:
        lost = [f"{' and '.join(self.fragile[name])} without {name}" for name in names if self.fragile[name]]
        if lost and not self.allow_downtime:
            message = (
                f"no quorum would be left for {'; '.join(lost)}. Nothing was installed;"
                " accept the outage with `galera-swarm patch --allow-downtime`"
            )
            raise OperationError(message)

    def _patch(self, server: Server) -> bool:
        """Drain, update and reactivate a server, and return whether it was rebooted."""
        name = server.name
        try:
            with step(f"{name}: draining"):
                self.swarm.drain(name)
                server.await_empty()
            with step(f"{name}: installing updates"):
                reason = self._with_requested_reboot(server, server.updates("install_updates")).reboot
            if reason:
                with step(f"{name}: rebooting ({reason})"):
                    server.reboot()
        except (OperationError, SshError) as exc:
            message = (
                f"{exc}\n{name} stays out of service, and no further server was touched. Fix the cause and"
                f" run `galera-swarm patch` again, or see docs/how-to/patch.md"
            )
            raise OperationError(message) from exc
        with step(f"{name}: rejoining"):
            self.swarm.activate(name)
            self._await_ready(None, DATA_SECONDS)
        return bool(reason)

    def _await_ready(self, out: str | None, seconds: float) -> Readiness:
        return await_ready(lambda: self.readiness(out), seconds)


def await_ready(readiness: Callable[[], Readiness], seconds: float) -> Readiness:
    """Wait until there is no obstacle; SST and crash recovery may take longer. Raises OperationError."""
    patience, worked = Patience(seconds), dict[str, str]()

    def poll() -> Readiness | NotYet:
        found = readiness()
        worked.update(found.worked)
        if len(worked) < 20:  # progress extends the wait, but this many starts are a crash loop
            patience.track("worked", dict(worked))
        return NotYet("; ".join(found.obstacles)) if found.obstacles else found

    def give_up(reason: str) -> Readiness:
        message = f"stopped, because the stack is not healthy: {reason}; see `galera-swarm status`"
        raise OperationError(message)

    return patience.until(poll, who="waiting", gives_up=give_up)


def _described(updates: Updates) -> str:
    count, names = len(updates.packages), ", ".join(updates.packages)
    pending = f"{count} update{'s' * (count != 1)} ({names})" if count else "up to date"
    return f"{pending}; reboot: {updates.reboot}" if updates.reboot else pending
