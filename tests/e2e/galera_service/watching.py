"""Prometheus and its targets as plain containers beside plain members, configured as in a stack."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import aiosmtpd
from pydantic import SecretStr

from components.etcd import CLIENT_PORT
from components.load_balancer.statistics_page import STATS_PORT
from components.monitoring import config, grafana
from components.monitoring.config import Target, Targets
from components.monitoring.messages import alertmanager
from galera_swarm.settings.model.aerospike import Aerospike
from galera_swarm.settings.model.etcd import Etcd
from galera_swarm.settings.model.monitoring import ACCOUNT, AlertMail, Alerts, Monitoring
from providers.pki.x509 import Names, new_key, self_signed, signed
from tests import https
from tests.e2e.alarms import Alarms, hasty_rules
from tests.e2e.cloud import build_image
from tests.e2e.figures import Figures
from tests.e2e.galera_service import letterbox
from tests.e2e.galera_service.balancers import PASSWORD as STATS_WORD
from tests.e2e.galera_service.balancers import Balancers
from tests.e2e.galera_service.letterbox import MAIL_PORT, POST_PORT
from tests.e2e.galera_service.members import Members, address_of, docker

SECTION = Monitoring(enabled=True)
PASSWORD = "the-page's-word"
_ACCOUNT_WORD = "a-word-of-its-own"
#: The quota of its etcd.
ETCD_BYTES = 4 << 20
RECEIVER_IMAGE = Aerospike().agent_image
#: Where the container finds the library of the letterbox.
_LIBRARIES = Path(aiosmtpd.__file__).parents[1]
#: The CA that Alertmanager trusts.
_TRUSTED = "/trusted.pem"


@dataclass
class Watching:
    """A Prometheus for these members and two load balancers."""

    members: Members
    scratch: Path
    started: list[str] = field(default_factory=list)
    metrics: Sequence[str] = ()
    """Options of `docker run` that give node_exporter the agents' metrics."""
    checks: str = ""
    """The container of `cluster-checks`, if there is one."""
    runs_etcd: bool = True

    def __post_init__(self) -> None:
        self.balancers = Balancers(self.members, self.scratch)

    def start(self, *numbers: int) -> None:
        for image in SECTION.in_use(*SECTION.IMAGES).values():
            build_image(image)
        self.let_in(numbers[0])
        self.balancers.start(2)
        page = self._access()
        self.start_exporter()
        disk = f"--tmpfs={config.DISKS}/data:size=10m"
        self._run("server", SECTION.server_image, config.SERVER_ARGUMENTS, {}, disk, *self.metrics)
        receivers = {**page, **self._letterbox()}
        self._run(
            "alerts",
            SECTION.alert_image,
            config.alert_arguments("https://db-1.test:9093"),
            receivers,
            f"--env=SSL_CERT_FILE={_TRUSTED}",
        )
        files = {
            **page,
            **self._etcd(),
            config.CONFIG: config.configuration(
                self._targets(numbers), f"{self.members.prefix}-alerts:{config.ALERTS_PORT}"
            ),
            config.ALERTS: hasty_rules(),
            f"{config.PAGES}/index.html": config.pages(),
            config.FACTS: _facts(days=300),
            config.PAGE_WORD: PASSWORD,
            config.STATS_WORD: STATS_WORD,
        }
        arguments = config.arguments(SECTION.keep_days, SECTION.keep_gb, "https://db-1.test:9090")
        self._run("prometheus", SECTION.image, arguments, files)

    def _access(self) -> dict[str, str]:
        """Return the files of a service that takes the password."""
        names = (f"{self.members.prefix}-{role}" for role in ("prometheus", "alerts", "members"))
        return {
            config.PAGE_ACCESS: config.page_access(PASSWORD, "salt"),
            config.IDENTITY: https.identity(*names),
        }

    def start_exporter(self) -> None:
        access = {**self._access(), config.MEMBERS_ACCESS: config.members_access(_ACCOUNT_WORD)}
        self._run("members", SECTION.member_image, config.MEMBERS_ARGUMENTS, access)

    def let_in(self, number: int) -> None:
        """Creates the monitoring account in this member's cluster."""
        self.members.root_client(number, f"CREATE USER {ACCOUNT}@'%' IDENTIFIED BY '{_ACCOUNT_WORD}'")

    def start_grafana(self, image: str) -> None:
        """Starts Grafana, configured as in a stack."""
        build_image(image)
        files = {
            **{path: grafana.dashboard(name) for name, path in grafana.dashboards().items()},
            grafana.START: grafana.start(),
            grafana.PROVIDER: grafana.provider(),
            grafana.SOURCE: grafana.source(f"{self.members.prefix}-prometheus", PASSWORD, https.AUTHORITY),
            config.IDENTITY: https.identity(),
            grafana.WORD: PASSWORD,
            grafana.KEY: "a-key",
        }
        settings = grafana.environment("https://db-1.test:3000", 512)
        given = [f"--env={name}={value}" for name, value in settings.items()]
        self._run("grafana", image, (grafana.START,), files, "--entrypoint=/bin/sh", *given)

    def restart_grafana(self, password: str) -> None:
        """Restarts Grafana with another password in its file."""
        (self.scratch / f"grafana-{Path(grafana.WORD).name}").write_text(password)
        docker("restart", "--time", "1", f"{self.members.prefix}-grafana")

    def _targets(self, numbers: Sequence[int]) -> Targets:
        prefix = self.members.prefix
        return Targets(
            members=[
                Target(name=f"galera-{n}", server=f"db-{n}", address=f"{self.members.name(n)}:3316")
                for n in numbers
            ],
            members_alias=f"{prefix}-peers",
            checks=self.checks,
            exporter=f"{prefix}-members:{config.MEMBERS_PORT}",
            place="db-1",
            servers=[Target(name="server", server="db-1", address=f"{prefix}-server:{config.SERVER_PORT}")],
            balancers=[
                Target(name=f"balancer-{n}", server=f"db-{n}", address=f"{prefix}-balancer-{n}:{STATS_PORT}")
                for n in (1, 2)
            ],
            etcd=[Target(name="etcd", server="db-1", address=f"{prefix}-etcd:{CLIENT_PORT}")],
        )

    def _letterbox(self) -> dict[str, str]:
        """Starts the receiver for mail and posts; returns Alertmanager's files for it."""
        name, keys = f"{self.members.prefix}-letterbox", _Keys.of(f"{self.members.prefix}-letterbox")
        here = Path(letterbox.__file__)
        build_image(RECEIVER_IMAGE)
        self._run(
            "letterbox",
            RECEIVER_IMAGE,
            ("python3", "/letterbox.py", "/certificate", "/key"),
            {"/letterbox.py": here.read_text(), "/certificate": keys.server, "/key": keys.server_key},
            f"--volume={_LIBRARIES}:/libraries:ro",
            "--env=PYTHONPATH=/libraries",
        )
        mail = AlertMail(
            to=("dba@example.com", "boss@example.com"),
            sender="galera@example.com",
            server=f"{name}:{MAIL_PORT}",
            user=letterbox.USER,
            password=SecretStr(letterbox.PASSWORD),
        )
        receivers = Alerts(mail=mail, webhook=SecretStr(f"http://{name}:{POST_PORT}/a-key"))
        file = alertmanager(receivers, "tried").replace('"group_interval": "5m"', '"group_interval": "15s"')
        return {config.RECEIVERS: file, _TRUSTED: keys.authority}

    def _etcd(self) -> dict[str, str]:
        """Starts an etcd that requires client certificates; returns Prometheus' files for it."""
        keys = _Keys.of(f"{self.members.prefix}-etcd")
        url = f"https://0.0.0.0:{CLIENT_PORT}"
        arguments = (
            *("/usr/local/bin/etcd", "--data-dir=/data", f"--listen-client-urls={url}"),
            *(f"--advertise-client-urls={url}", "--client-cert-auth", "--trusted-ca-file=/authority"),
            *("--cert-file=/certificate", "--key-file=/key"),
            f"--quota-backend-bytes={ETCD_BYTES}",
        )
        files = {"/authority": keys.authority, "/certificate": keys.server, "/key": keys.server_key}
        if self.runs_etcd:
            build_image(Etcd().image)
            self._run("etcd", Etcd().image, arguments, files)
        return {
            config.AUTHORITY: keys.authority + https.AUTHORITY,
            config.CERTIFICATE: keys.client,
            config.KEY: keys.client_key,
        }

    def _run(
        self, role: str, image: str, arguments: Sequence[str], files: Mapping[str, str], *more: str
    ) -> None:
        name = f"{self.members.prefix}-{role}"
        mounts = []
        for path, content in files.items():
            here = self.scratch / f"{role}-{Path(path).name}"
            here.write_text(content)
            mounts.append(f"--volume={here}:{path}:ro")
        self.started.append(name)
        docker(
            "run",
            "--detach",
            "--name",
            name,
            "--network",
            self.members.prefix,
            *mounts,
            *more,
            image,
            *arguments,
        )

    def close(self) -> None:
        if self.started:
            docker("rm", "--force", "--volumes", *self.started)
        self.balancers.close()

    def etcdctl(self, *words: str) -> str:
        """Runs etcdctl with a client certificate."""
        name = f"{self.members.prefix}-etcd"
        url = f"--endpoints=https://{name}:{CLIENT_PORT}"
        keys = ("--cacert=/authority", "--cert=/certificate", "--key=/key")
        return docker("exec", name, "/usr/local/bin/etcdctl", url, *keys, *words)

    def certificate_ends(self, *, days: int) -> None:
        """Gives Prometheus a certificate's expiry, as a run of the program does."""
        (self.scratch / f"prometheus-{Path(config.FACTS).name}").write_text(_facts(days=days))
        docker("kill", "--signal=HUP", f"{self.members.prefix}-prometheus")

    def _page(self, role: str, port: int) -> str:
        return f"https://{address_of(f'{self.members.prefix}-{role}', self.members.prefix)}:{port}"

    @property
    def figures(self) -> Figures:
        """Return what Prometheus answers."""
        return Figures(url=self._page("prometheus", config.PAGE_PORT), password=PASSWORD)

    def grafana_page(self, password: str) -> str:
        """Return its page; nothing while it does not answer, or refuses the password."""
        try:
            return Figures(url=self._page("grafana", grafana.PORT), password=password).read("")
        except OSError:
            return ""

    def up(self) -> set[float]:
        """Return the values of `up` for all targets; empty while Prometheus is starting."""
        try:
            return set(self.figures.of("up").values())
        except OSError:
            return set()

    @property
    def alarms(self) -> Alarms:
        """Return what Alertmanager has."""
        return Alarms(url=self._page("alerts", config.ALERTS_PORT), password=PASSWORD)

    def letters(self) -> list[dict[str, Any]]:
        """Return the messages that the receiver has got so far."""
        lines = docker("logs", f"{self.members.prefix}-letterbox").splitlines()
        return [json.loads(line) for line in lines if line.startswith("{")]


@dataclass(frozen=True, kw_only=True)
class _Keys:
    """A CA, with a server's and a client's certificate."""

    authority: str
    server: str
    server_key: str
    client: str
    client_key: str

    @classmethod
    def of(cls, name: str) -> _Keys:
        now, ends = datetime.now(UTC), datetime.now(UTC) + timedelta(days=1)
        keys = [new_key() for _ in range(3)]
        authority = self_signed(keys[0], "tried", begins=now, ends=ends)
        server, client = (
            signed(
                key,
                Names(common_name="tried", dns_names=(name,), addresses=(), usages=usages),
                authority_certificate=authority,
                authority_key=keys[0],
                begins=now,
                ends=ends,
            )
            for key, usages in zip(keys[1:], (("server", "client"), ("client",)), strict=True)
        )
        return cls(authority=authority, server=server, server_key=keys[1], client=client, client_key=keys[2])


def _facts(*, days: int) -> str:
    return config.facts({"tried": (datetime.now(UTC) + timedelta(days=days)).isoformat()})
