"""Runs a member's scripts in the host's bash, with temporary directories and fakes of the image's
programs."""

import subprocess
import zlib
from dataclasses import dataclass, field
from pathlib import Path

from tests.unit.services.functions import functions
from tests.unit.services.galera.tables import SERVICE
from tests.unit.services.image import system_programs

PARTS = (
    *("member", "view", "state", "vote", "exchange", "discovery", "flavor"),
    *("watch", "donor", "split", "server", "birth", "scripts", "evidence", "decide", "lifeline"),
    *("supervisor", "upgrade", "tls", "backoff", "voted_out"),
    *("schema_sync", "work", "donor_choice", "resources"),
)

#: Written for /bin/sh, which starts in half the time.
_FAKES = {
    "gosu": 'shift; exec "$@"',
    "chown": "exit 0",
    # Connects to the member whose directory is named like the address, as its own socat would serve it.
    "socat": """
for word; do case $word in TCP4:*) address=${word#TCP4:} address=${address%%:*} ;; esac; done
[ -d "$FAKE_PEERS/$address" ] || exit 1
export SOCAT_PEERADDR="${run_dir##*/run-}"
. "$FAKE_PEERS/$address/environment"
exec "$program_dir/answer"
""",
    "getent": 'cd "$FAKE_PEERS" && printf "%s\\n" *',
    "hostname": 'echo "${run_dir##*/run-}"',
}

# Without an argument, sync would wait for all disks of this machine.
_SYNC = 'sync() { (($# == 0)) || command sync "$@"; }\n'


@dataclass
class FakePeers:
    """The network: members by address, and the fake programs that reach them."""

    root: Path
    programs: Path = field(init=False)

    def __post_init__(self) -> None:
        (self.root / "peers").mkdir()
        self.programs = self.root / "bin"
        self.programs.mkdir()
        for name, body in _FAKES.items():
            self.program(name, body, by="sh")

    def program(self, name: str, body: str, by: str = "bash") -> None:
        path = self.programs / name
        path.write_text(f"#!/bin/{by}\n{body}\n")
        path.chmod(0o755)

    def free_space(self, kilobytes: int) -> None:
        """Makes a fake `df` report this much free space."""
        self.program("df", f"printf 'Filesystem\\n/dev/x 1 2 {kilobytes} 100%% /\\n'")

    def member(self, name: str, address: str) -> Shell:
        shell = Shell(peers=self, name=name, address=address)
        listening = self.root / "peers" / address
        listening.mkdir()
        text = "".join(f"export {key}='{value}'\n" for key, value in shell.environment().items())
        (listening / "environment").write_text(text)
        return shell

    def cut(self, address: str) -> None:
        (self.root / "peers" / address).rename(self.root / f"gone-{address}")


@dataclass
class Shell:
    """One member. `run` executes a script with the functions of all parts of the service."""

    peers: FakePeers
    name: str
    address: str
    flavor: str = "flavor"
    """The flavor's flavor.sh."""

    def __post_init__(self) -> None:
        for directory in (self.data, self.keep / "peers", self.run_dir, self.peers.root / "secrets"):
            directory.mkdir(parents=True, exist_ok=True)
        for lock in ("vote.lock", "notify.lock"):
            (self.run_dir / lock).touch()
        (self.run_dir / "exchange_token").write_text("token\n")
        (self.run_dir / "epoch").write_text(f"{self.name.encode().hex():0<16}\n")
        (self.run_dir / "phase").write_text("parked\n")

    @property
    def data(self) -> Path:
        return self.peers.root / f"data-{self.address}"

    @property
    def keep(self) -> Path:
        return self.data / ".galera-swarm"

    @property
    def run_dir(self) -> Path:
        return self.peers.root / f"run-{self.address}"

    @property
    def log(self) -> Path:
        return self.run_dir / "mariadbd.log"

    def environment(self) -> dict[str, str]:
        return {
            "PATH": f"{self.peers.programs}:{system_programs()}",
            "FAKE_PEERS": str(self.peers.root / "peers"),
            "GALERA_CLUSTER_NAME": "test",
            "GALERA_MEMBER": self.name,
            "GALERA_PEERS": "peers",
            "data_dir": str(self.data),
            "run_dir": str(self.run_dir),
            "log_file": str(self.log),
            "secrets_dir": str(self.peers.root / "secrets"),
            "program_dir": str(SERVICE),
            "zones_dir": str(self.peers.root / "zones"),
            "image_scripts_dir": str(self.peers.root / "image"),
            "peer_timeout": "20",  # a busy machine is no reason to fail
        }

    def command(self, script: str) -> list[str]:
        of_flavor = self.flavor.removesuffix("flavor")
        parts = [f"{of_flavor}{part}" if part in ("flavor", "upgrade") else part for part in PARTS]
        known = functions(*(SERVICE / f"{part}.sh" for part in parts)).for_script(script)
        # In a file, since all functions together are more than one argument may hold.
        file = self.peers.root / f"functions-{zlib.crc32(known.encode())}.sh"
        if not file.exists():
            file.write_text(known)
        return ["bash", "-c", f"set -uo pipefail\n. {file}\n{_SYNC}{script}"]

    def run(self, script: str, *, stdin: str = "", **more: str) -> str:
        done = subprocess.run(
            self.command(script),
            input=stdin,
            capture_output=True,
            text=True,
            env=self.environment() | more,
            timeout=30,
            check=False,
        )
        assert not done.stderr, done.stderr
        return done.stdout.rstrip("\n")

    def rest(self, *, seqno: int, uuid: str, view: str = "", view_seqno: int = 0) -> None:
        """Parks the member with data at that position, and a last view."""
        epoch = (self.run_dir / "epoch").read_text().strip()
        (self.run_dir / "state").write_text(f"{epoch} position {uuid} {seqno} 0\n")
        if view:
            (self.keep / "view").write_text(f"{uuid} {view_seqno} {view}\n")
