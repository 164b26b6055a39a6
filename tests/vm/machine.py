"""One QEMU machine on the sandbox's networks, and the driver by which a cloud API delivers it."""

import shutil
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from galera_swarm.sandbox.api.driver import NodeSpec
from galera_swarm.sandbox.api.memory import MemoryDriver
from galera_swarm.sandbox.nodes.networks import PLANS
from tests.e2e.cloud import docker
from tests.e2e.stack import await_condition

QEMU = "qemu-system-x86_64"
#: Emulation on a busy machine needs minutes for what a server does in seconds.
BOOT_SECONDS = 900
DATA_DISK = "virtio-blk-pci,drive=data,id=data-disk,addr=5"
#: With random addresses QEMU translates every program again at each start: five times slower for scripts.
_FOR_SPEED = "mitigations=off norandmaps init_on_alloc=0 transparent_hugepage=never"


def _run(*command: str | Path) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, timeout=600)


def is_open(address: str, port: int, seconds: float = 2.0) -> bool:
    """Return whether a TCP connection is accepted."""
    with suppress(OSError), socket.create_connection((address, port), timeout=seconds):
        return True
    return False


class VirtualMachine(MemoryDriver):
    """The first server that is ordered becomes a machine with the files of `image`. It has no internet.

    A reboot ends QEMU, and `boot` starts it again. `packages` are installed before the first boot.
    """

    def __init__(self, image: str, room: Path, packages: Sequence[str] = ()) -> None:
        super().__init__()
        self._packages = packages
        self._image, self._room, self._cleanup = image, room, ExitStack()
        self._qemu: subprocess.Popen[bytes] | None = None

    @property
    def spec(self) -> NodeSpec:
        (node,) = self.nodes.values()
        return node.spec

    @property
    def is_running(self) -> bool:
        return self._qemu is not None and self._qemu.poll() is None

    def create(self, spec: NodeSpec) -> None:
        super().create(spec)
        if self._qemu is None:
            self._install()
            self._plug_in()
            self.boot()

    def destroy(self, guest_id: int) -> None:
        super().destroy(guest_id)
        self.remove()

    def remove(self) -> None:
        """End QEMU, and delete its interfaces and disks."""
        self._cleanup.close()

    def boot(self, *, with_data_disk: bool = True) -> None:
        """Start it, and wait until sshd accepts connections."""
        room, taps = self._room, [f"{plan.bridge}-vm" for plan in PLANS]
        command = [
            *(QEMU, "-accel", "tcg,tb-size=512", "-machine", "pc", "-cpu", "Westmere"),
            # One emulated core is saturated by an idle stack, and then commands time out.
            *("-smp", "2", "-m", str(self.spec.memory_mb)),
            *("-nodefaults", "-no-reboot", "-display", "none"),
            *("-chardev", f"file,id=console,path={room}/console.log,append=on", "-serial", "chardev:console"),
            *("-monitor", "stdio", "-kernel", f"{room}/vmlinuz", "-initrd", f"{room}/initrd.img"),
            *("-append", f"root=/dev/vda ro quiet console=ttyS0 net.ifnames=0 {_FOR_SPEED}"),
            *("-drive", f"file={room}/root.raw,format=raw,if=none,id=root,cache=unsafe"),
            *("-drive", f"file={room}/data.raw,format=raw,if=none,id=data,cache=unsafe"),
            *("-device", "virtio-blk-pci,drive=root,addr=4", "-device", "virtio-rng-pci,addr=6"),
            *(("-device", DATA_DISK) if with_data_disk else ()),
        ]
        for slot, tap in enumerate(taps, start=2):
            command += ["-netdev", f"tap,id={tap},ifname={tap},script=no,downscript=no"]
            command += ["-device", f"virtio-net-pci,netdev={tap},addr={slot},romfile="]
        self._qemu = qemu = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self._cleanup.enter_context(qemu)
        self._cleanup.callback(qemu.kill)
        await_condition(
            "SSH", lambda: not self.is_running or is_open(str(self.spec.public_ip), 22), BOOT_SECONDS, every=1
        )
        assert self.is_running, f"QEMU has ended; see {room}/console.log"

    def attach_data_disk(self) -> None:
        assert self._qemu is not None
        assert self._qemu.stdin is not None
        self._qemu.stdin.write(f"device_add {DATA_DISK}\n".encode())
        self._qemu.stdin.flush()

    def _plug_in(self) -> None:
        for plan in PLANS:
            tap = f"{plan.bridge}-vm"
            if not Path("/sys/class/net", tap).exists():
                _run("ip", "tuntap", "add", tap, "mode", "tap")
            self._cleanup.callback(_run, "ip", "link", "delete", tap)
            _run("ip", "link", "set", tap, "master", plan.bridge, "up")

    def _install(self) -> None:
        spec, room, tree = self.spec, self._room, self._room / "tree"
        tree.mkdir()
        install = ("install", "-y", "-qq", "--no-install-recommends", *self._packages)
        container = docker("create", "--network=none", "--entrypoint=apt-get", self._image, *install)
        try:
            if self._packages:
                _run("docker", "start", "--attach", container)
            _run("bash", "-o", "pipefail", "-c", 'docker export "$0" | tar -x -C "$1"', container, tree)
        finally:
            docker("rm", container)
        (tree / ".dockerenv").unlink()
        files = {
            "etc/hostname": "delivered\n",
            "etc/hosts": "127.0.0.1 localhost\n",
            "etc/resolv.conf": "nameserver 127.0.0.53\n",
            # A member keeps the emulated core busy, and parallel SSH logins would time out or be dropped.
            "etc/systemd/system/ssh.service.d/first.conf": "[Service]\nCPUWeight=10000\n",
            "etc/ssh/sshd_config.d/slow.conf": "MaxStartups 100\n",
            "root/.ssh/authorized_keys": "\n".join([*spec.ssh_public_keys, ""]),
        }
        for number, address in enumerate((spec.private_ip, spec.public_ip)):
            network = f"[Match]\nName=eth{number}\n[Network]\nAddress={address}/24\n"
            files[f"etc/systemd/network/eth{number}.network"] = network
        for name, text in files.items():
            (tree / name).parent.mkdir(exist_ok=True)
            (tree / name).unlink(missing_ok=True)
            (tree / name).write_text(text)
        for name in ("vmlinuz", "initrd.img"):
            shutil.copy(tree / name, room / name)
        for name, size in zip(("root.raw", "data.raw"), spec.disks_gb, strict=True):
            _run("truncate", f"--size={size}G", room / name)
            self._cleanup.callback((room / name).unlink)
        _run("mke2fs", "-q", "-t", "ext4", "-d", tree, room / "root.raw")
        shutil.rmtree(tree)


#: Above the addresses of the sandbox's own guests, and below those of its plain servers.
HOST_NUMBER = 199
#: Longer than the 90 s that systemd waits for a device by default.
DISK_DELAY_SECONDS = 100


@contextmanager
def timed(what: str) -> Iterator[None]:
    begun = time.monotonic()
    yield
    print(f"\n{what}: {time.monotonic() - begun:.0f} s", flush=True)
