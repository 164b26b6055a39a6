"""The steps of `galera-swarm patch` (OS updates) on one server. Each reconnects, since the server reboots."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from components.host.script import STATE_DIR
from components.host.updates import Step, patch_script
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.operations.errors import OperationError
from providers.containers import still_running
from providers.galera.work import track_shutdown
from providers.patience import Patience
from providers.ssh import ConnectionLostError, HostKeyChangedError, Session, SshError, connect

#: Seconds for SSH to answer, for the containers to stop, for a boot, and for a package manager.
CONNECT_SECONDS, STOP_SECONDS, BOOT_SECONDS, PACKAGE_SECONDS = 30.0, 600.0, 1800.0, 7200.0

#: The ID of the boot that `--reboot` is to end. It is kept until the run is over, but for a day at most.
_WANTED = f"{STATE_DIR}/reboot-wanted"
_REBOOTING, _TOKEN = (f"/run/galera-swarm-{name}" for name in ("rebooting", "boot"))
#: Servers that are containers share the kernel's boot id, but every boot empties /run.
_BOOT = (
    f"[ -s {_TOKEN} ] || cat /proc/sys/kernel/random/uuid >{_TOKEN};"
    f" boot=$(cat /proc/sys/kernel/random/boot_id {_TOKEN} | tr -d '\\n')"
)


@dataclass(frozen=True, kw_only=True)
class Updates:
    """A server's pending work.

    packages: those with an update. reboot: why it needs a reboot; empty if it does not.

    docker: the release that runs, and the one that will run after the updates.
    """

    packages: tuple[str, ...] = ()
    reboot: str = ""
    docker: tuple[str, str] = field(default=("", ""), compare=False)


class Server:
    """The steps of `patch` on one server. All methods raise SshError or OperationError."""

    def __init__(self, host: Host) -> None:
        self.name, self._host = host.name, host

    @contextmanager
    def session(self, seconds: float = CONNECT_SECONDS) -> Iterator[Session]:
        """Yield a new SSH session."""
        with connect(self._host.target(), deadline_seconds=seconds) as session:
            yield session

    def updates(self, *steps: Step) -> Updates:
        """Run the steps, and return what is still pending."""
        with self.session() as session:
            script = patch_script(self.name, *steps)
            done = session.run("bash -s", stdin=script, timeout_seconds=PACKAGE_SECONDS)
        if not done.ok:
            *log, last = done.stderr.strip().splitlines() or [f"{self.name}: {done.reason()}"]
            raise OperationError("\n  ".join([last.removeprefix("galera-swarm: "), *log[1:]]))
        fields = dict(line.partition(" ")[::2] for line in done.stdout.splitlines())
        docker = fields["docker"], fields["next-docker"]
        return Updates(packages=tuple(fields["packages"].split()), reboot=fields["reboot"], docker=docker)

    def want_reboot(self) -> None:
        """Record that the server needs a reboot, unless an interrupted run has recorded that already."""
        is_recent = f'[ -n "$(find {_WANTED} -mmin -1440 -size +0 2>/dev/null)" ]'
        self._run(f'{_BOOT}; {is_recent} || echo "$boot" >{_WANTED}', "noting the reboot")

    def is_reboot_pending(self) -> bool:
        """Return whether the server still runs the boot that `want_reboot` has recorded."""
        return bool(self._run(f'{_BOOT}; grep -sxF "$boot" {_WANTED} || true', "reading the boot id"))

    def forget_reboot(self) -> None:
        """Remove the record of `want_reboot` at the end of the run."""
        self._run(f"rm -f {_WANTED}", "ending the run")

    def await_empty(self) -> None:
        """Wait until no container of the swarm runs on it."""
        command = still_running("docker ps --filter label=com.docker.swarm.task --format '{{.Names}}'")
        with self.session() as session:
            patience = Patience(STOP_SECONDS)
            for _ in patience.pauses():
                if not (left := session.must(command, doing="listing the containers").split()):
                    return
                track_shutdown(session, left, patience)
        message = f"{', '.join(left)} did not stop on {self.name} within {STOP_SECONDS:.0f} s"
        raise OperationError(message)

    def reboot(self) -> None:
        """Reboot it, and wait until it answers from another boot."""
        with self.session() as session:
            before = session.must(f'{_BOOT}; echo "$boot"', doing="reading the boot id").strip()
            # Detached, so that the shutdown does not end it with an error. If it fails, the wait says so.
            command = f"touch {_REBOOTING}; setsid reboot >/dev/null 2>&1 </dev/null &"
            with suppress(ConnectionLostError):
                session.must(command, doing="rebooting")
        self.await_boot(before)

    def await_boot(self, before: str = "") -> None:
        """Wait until Docker answers, in another boot than `before` and with no reboot under way."""
        command = f'[ ! -e {_REBOOTING} ] || exit 0; {_BOOT}; docker version >/dev/null && echo "$boot"'
        reason = ""
        for _ in Patience(BOOT_SECONDS).pauses():
            try:
                if self._run(command, "asking Docker", seconds=10.0) not in ("", before):
                    return
                reason = f"it has not shut down; if `reboot` fails there, delete {_REBOOTING}"
            except HostKeyChangedError:
                raise
            except SshError as exc:
                reason = str(exc)
        message = (
            f"{self.name} is not back after {BOOT_SECONDS / 60:.0f} minutes ({reason}); look at its console"
        )
        raise OperationError(message)

    def _run(self, command: str, doing: str, seconds: float = CONNECT_SECONDS) -> str:
        with self.session(seconds) as session:
            return session.must(command, doing=doing).strip()
