"""What `status`, `doctor` and the alerts find on a real server: one prepared swarm manager, without a stack.

The tests run in order, and the last one leaves Docker broken.
"""

import json
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import pytest

from components.host import DiskPlan, ExistingPlan, HostFacts, HostPlan
from components.host.priority import METRICS_VOLUME, SERVICE
from components.host.scripts import preparation_script, settings_for
from components.monitoring import config
from galera_swarm.cli.client.hosts import hosts
from galera_swarm.cli.operations.doctor.servers import diagnose
from galera_swarm.cli.status.live import ask_stack
from galera_swarm.cli.status.servers import diagnosed
from galera_swarm.sandbox.nodes.docker_cli import Docker
from galera_swarm.sandbox.nodes.layout import checkout_layout
from galera_swarm.sandbox.nodes.plain import plain_servers
from galera_swarm.settings.model.monitoring import Monitoring
from providers.ssh import connect
from providers.swarm.docker_view import SERVER_LABEL
from tests.e2e.alarms import hasty_rules
from tests.e2e.broken_servers import while_stopped
from tests.e2e.cloud import bring_images, sandbox
from tests.e2e.figures import Figures
from tests.e2e.stack import await_condition, dev_config

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

NAME = "test-server-checks"
SHAPES = {"existing": ("--systemd", "--user=deploy", "--docker"), "ordered": ("--os=DEBIAN_13_64",)}
MIRROR = dev_config()["host"]["registryMirrors"][0].removeprefix("http://")
FORWARDING = "/proc/sys/net/ipv4/ip_forward"
FIREWALL = "/usr/local/sbin/galera-swarm-firewall"
RESTART = while_stopped("! [ -d /run/systemd/system ] || systemctl restart containerd")
#: A service with the health check of a load balancer, at a faster pace.
CHECKED = "docker service create --quiet --no-resolve-image --name checked --stop-grace-period 1s"
CHECKED += " --health-cmd x --health-interval 1s --health-retries 3 checked /usr/bin/perl -e sleep"
#: Its /bin/sh accepts the health command.
IMAGE = """{ echo /usr/bin/perl; ldd /usr/bin/perl | grep -o '/[^ ]*'; echo /usr/bin/true; } |
tar -chf - --transform 's,usr/bin/true,bin/sh,' -T - | docker import - checked"""
FULL_TMP = "mount -t tmpfs -o size=64k,mode=1777 full /tmp; ! head -c 1M /dev/zero >/tmp/filler"
NO_INODES = "mount -t tmpfs -o size=1g,nr_inodes=200 few /tmp; ! touch /tmp/{1..200}"
DAEMON_JSON = "/etc/docker/daemon.json"
#: By the words of the finding: the damage, and its repair.
SETTINGS = {
    "ip_forward is 0": (f"echo 0 >{FORWARDING}", f"echo 1 >{FORWARDING}"),
    "/tmp has no inodes left": (NO_INODES, "umount /tmp"),
    "/var/log is read-only": ("mount -o bind,ro /var/log /var/log", "umount /var/log"),
    "docker.service is disabled": ("at_boot disable docker", "at_boot enable docker"),
    "autolock on": ("docker swarm update --autolock", "docker swarm update --autolock=false"),
    f"requires {FIREWALL}": (f"chmod -x {FIREWALL}", f"chmod +x {FIREWALL}"),
    "not valid JSON": (f"sed -i.good '$s/$/,/' {DAEMON_JSON}", f"cp {DAEMON_JSON}{{.good,}}"),
    "sets live-restore": (
        f"""sed -i.good '1s/{{/{{"live-restore": true,/' {DAEMON_JSON}""",
        f"cp {DAEMON_JSON}{{.good,}}",
    ),
}
OF_SYSTEMD = {
    "SSH daemon is disabled": ("systemctl disable ssh", "systemctl enable ssh"),
    f"{SERVICE} is stopped": (f"systemctl stop {SERVICE}", f"systemctl start {SERVICE}"),
    "boots into rescue": ("systemctl set-default rescue", "systemctl set-default multi-user"),
    "missing device LABEL=gone": (
        "echo LABEL=gone /run ext4 defaults >>/etc/fstab",
        "sed -i '$d' /etc/fstab",
    ),
}
OF_DOCKER_23 = {
    "--validate` refuses": (
        f"""sed -i.good 's/"labels"/"lables"/' {DAEMON_JSON}""",
        f"cp {DAEMON_JSON}{{.good,}}",
    )
}
_AT_BOOT = """at_boot() {
  if [ -d /run/systemd/system ]; then systemctl "$@"; else update-rc.d "$2" "$1"; fi
}
"""


@dataclass(frozen=True)
class Server:
    container: str
    address: str
    has_systemd: bool
    outputs: Any

    def run(self, script: str) -> str:
        line = ["docker", "exec", "-i", self.container, "bash", "-es"]
        done = subprocess.run(line, input=_AT_BOOT + script, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    @contextmanager
    def damaged(self, damage: str, repair: str) -> Iterator[None]:
        self.run(damage)
        try:
            yield
        finally:
            self.run(repair)

    def findings(self) -> list[str]:
        """Return the findings of `status`, which `doctor` must share.

        This machine's disk and memory are left out.
        """
        diagnosis = diagnosed(self.outputs, ask_stack(self.outputs)).diagnosis
        assert diagnosis
        assert diagnosis.surveys
        with connect(hosts(self.outputs)[NAME].target(), deadline_seconds=30) as session:
            doctor = diagnose(self.outputs, {NAME: session})
        by_status, by_doctor = (
            [text for text in texts if "% of its" not in text and "of memory" not in text]
            for texts in (map(str, diagnosis.findings()), (f"{NAME}: {f.text}. {f.fix}" for f in doctor))
        )
        assert by_status == by_doctor
        return by_status


def prepare_ordered(server: Server, facts: HostFacts) -> None:
    plan = HostPlan(disk=DiskPlan(filesystem="none"))
    settings = settings_for(plan, datacenter=facts.datacenter, instance_type=facts.instance_type)
    arguments = shlex.join((settings.without_driver, settings.restart_key))
    server.run(f"set -- {arguments}\n{preparation_script(plan, facts)}")


def prepare_existing(server: Server, facts: HostFacts) -> None:
    """Prepare an existing server. Its owner's Docker then restarts, as at a reboot."""
    existing = ExistingPlan(user="deploy", peer_ports=("2377/tcp",))
    server.run("mkdir -p /var/lib/galera-swarm/before; touch /var/lib/galera-swarm/before/engine")
    server.run(preparation_script(HostPlan(disk=DiskPlan(filesystem="none"), existing=existing), facts))
    server.run(f"""sed -i '1s|{{|{{"insecure-registries": ["{MIRROR}"],|' {DAEMON_JSON}\n{RESTART}""")


@pytest.fixture(scope="module", params=SHAPES)
def server(
    running_sandbox: None, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> Iterator[Server]:
    key, layout, shape = tmp_path_factory.mktemp("keys") / "key", checkout_layout(), SHAPES[request.param]
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)], check=True)
    try:
        done = sandbox("plain", "add", NAME, f"--key={key}.pub", "--reinstall", *shape)
        assert done.returncode == 0, done.stderr
        entry, found = json.loads(done.stdout), plain_servers(Docker(), layout)[NAME]
        login = {"hostname": NAME, "address": entry["host"], "user": entry.get("user", "root")}
        outputs = {
            "access": {"keyFile": str(key), "hosts": [login]},
            "servers": [{"hostname": NAME, "privateIp": found.private_ip}],
            "swarm": {"managers": [NAME]},
        }
        made = Server(layout.container(found.guest_id), found.private_ip, "--systemd" in shape, outputs)
        login["hostKey"] = made.run("cut -d ' ' -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub")
        addresses = {"private_ip": found.private_ip, "public_ip": found.public_ip}
        facts = HostFacts(hostname=NAME, domain="test", datacenter="a", instance_type="b", **addresses)
        (prepare_existing if request.param == "existing" else prepare_ordered)(made, facts)
        made.run(f"docker swarm init --advertise-addr {found.private_ip}")
        login["nodeId"] = made.run("docker node ls -q")
        made.run(f"docker node update --label-add {SERVER_LABEL}={NAME} {login['nodeId']}")
        yield made
    finally:
        sandbox("plain", "remove", NAME)


def test_a_healthy_server_has_no_finding(server: Server) -> None:
    assert server.findings() == []


def test_each_setting_is_found(server: Server) -> None:
    for words, commands in (SETTINGS | (OF_SYSTEMD if server.has_systemd else OF_DOCKER_23)).items():
        with server.damaged(*commands):
            assert [words in text for text in server.findings()] == [True], words
    assert server.findings() == []


def test_a_full_system_disk_is_named_and_fails_no_health_check(server: Server) -> None:
    server.run(f"{IMAGE}\n{CHECKED}")
    container = server.run("docker ps -qf name=checked")

    def checks() -> list[dict[str, Any]]:
        return list(json.loads(server.run(f"docker inspect -f '{{{{json .State.Health.Log}}}}' {container}")))

    with server.damaged(FULL_TMP, "umount /tmp"):
        before = checks()
        server.run(f"docker exec {container} /bin/sh")
        await_condition("five more checks", lambda: all(check not in before for check in checks()), 90)
        assert {check["ExitCode"] for check in checks()} == {0}
        assert ["the disk of /tmp is full. Free" in text for text in server.findings()] == [True]
    assert server.run("docker ps -qf name=checked; docker service rm checked >/dev/null") == container


def test_the_alerts_fire_and_resolve(server: Server) -> None:
    """IP forwarding is off, and Docker is disabled."""
    if not server.has_systemd:
        pytest.skip("once is enough")
    section, target = Monitoring(), {"targets": ["127.0.0.1:9100"], "labels": {"server": NAME}}
    bring_images(section.image, section.server_image)
    settings = {
        "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
        "rule_files": ["alerts.yml"],
        "scrape_configs": [{"job_name": "server", "static_configs": [target]}],
    }
    export = f"systemctl restart {SERVICE}"
    server.run(f"""mkdir -m 755 /opt/rules; cd /opt/rules; umask 022
echo {shlex.quote(hasty_rules())} >alerts.yml; echo {shlex.quote(json.dumps(settings))} >prometheus.yml
start() {{ docker run --detach --network host --memory 512m --label test "$@"; }}
start -v {METRICS_VOLUME}:{config.PLANNED} {MIRROR}/{section.server_image} \\
  {shlex.join(config.SERVER_ARGUMENTS)}
start -v $PWD:/rules {MIRROR}/{section.image} --config.file=/rules/prometheus.yml \\
  --storage.tsdb.path=/prometheus
{export}; until (: </dev/tcp/127.0.0.1/9090); do sleep 1; done""")
    prometheus = Figures(url=f"http://{server.address}:{config.PAGE_PORT}", password="")

    def await_findings(*expected: str) -> None:
        query = 'ALERTS{alertstate="firing", check=~".+", check!="memory"} or ALERTS{mountpoint="/tmp"}'

        def are_firing() -> bool:
            rows = prometheus.ask("query", query=query)["result"]
            return {row["metric"]["alertname"] for row in rows} == {*expected}

        server.run(export)
        await_condition(f"the alerts {expected}", are_firing, 120, every=1)

    damage, repair = zip(SETTINGS["ip_forward is 0"], SETTINGS["docker.service is disabled"], strict=True)
    with server.damaged("\n".join((*damage, FULL_TMP)), "\n".join((*repair, "umount /tmp"))):
        await_findings("ServerNeedsRepair", "ServerAtRisk", "DiskFillsUp")
    await_findings()
    assert prometheus.of("node_textfile_scrape_error") == {"127.0.0.1:9100": 0}
    server.run("docker rm -f $(docker ps -qf label=test)")


def test_a_flush_is_named_until_docker_restarts(server: Server) -> None:
    stop = f"/usr/local/sbin/{SERVICE} stop; ! [ -d /run/systemd/system ] || systemctl stop {SERVICE}"
    server.run(f"{stop}; iptables -P FORWARD ACCEPT; iptables -F; iptables -X; nft flush ruleset || true")
    firewall, chains, watchdog = server.findings()
    assert "firewall rules are gone" in firewall
    server.run(FIREWALL)
    assert server.findings() == [chains, watchdog]
    assert "Docker's iptables chains are gone" in chains
    server.run(f"{RESTART}; until docker node ls; do sleep 1; done")
    server.run(f"[ -d /run/systemd/system ] || /usr/local/sbin/{SERVICE} start")
    await_condition(
        "a ready node", lambda: server.run("docker node ls --format '{{.Status}}'") == "Ready", 90
    )
    assert server.findings() == []


def test_docker_panics_at_its_start(server: Server) -> None:
    server.run(
        while_stopped("yes | head -c 16384 | dd of=network/files/local-kv.db bs=4k seek=2 conv=notrunc")
    )
    if server.has_systemd:
        await_condition(
            "systemd to give up", lambda: server.run("systemctl is-active docker || :") == "failed", 90
        )
    else:
        await_condition("Docker to exit", lambda: not server.run("pidof dockerd || :"), 90)
    (text,) = server.findings()
    assert "Docker does not answer: panic: " in text
