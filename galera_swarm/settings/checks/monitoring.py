"""Checks of the configuration's section `monitoring`. Each function yields the problems that it finds."""

import re
from collections.abc import Iterator

import yaml  # type: ignore[import-untyped]

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.cloud import is_loopback
from galera_swarm.settings.checks.receivers import LOOPBACK
from galera_swarm.settings.checks.sharing import MEMBERS
from galera_swarm.settings.memory import SYSTEM_MB
from galera_swarm.settings.model import monitoring_place
from galera_swarm.settings.model.monitoring import ACCOUNT
from galera_swarm.settings.problems import Problem, show
from galera_swarm.stack_yaml.limits import LimitedLoader, LimitError

#: The limit of bcrypt, which Prometheus uses for passwords.
LONGEST_PASSWORD = 72
#: Grafana refuses to set a shorter password.
SHORTEST_FOR_GRAFANA = 5
_ADDRESS = re.compile(r"[^\s@,;<>\"]+@[^\s@,;<>\"]+")
_SERVER = re.compile(r"[\w.\-]+:\d{1,5}", re.ASCII)


def place(context: Context) -> Iterator[Problem]:
    """Require `monitoring.server` to be a server of this stack."""
    section, names = context.config.monitoring, context.config.servers.names
    if section.enabled and section.server is not None and section.server not in names:
        text = f"must be one of the servers: {', '.join(names)}"
        yield Problem(key="monitoring.server", value=show(section.server), text=text)


def memory(context: Context) -> Iterator[Problem]:
    """Require Grafana's limit to fit beside Prometheus, whose own limit is checked in `memory.py`."""
    section, servers = context.config.monitoring, context.config.servers
    if not (section.enabled and section.grafana.enabled):
        return
    place = monitoring_place(context.config)
    server = next((server for server in servers.expanded if server.name == place), None)
    if server is None:
        return
    limit, known = section.grafana.memory_mb, server.known_memory_mb
    most = None if known is None else known - SYSTEM_MB - section.memory_mb
    if most is not None and limit > most:
        text = (
            f"must be {most} or less: {server.name} has {known} MB, the system needs {SYSTEM_MB} and"
            f" Prometheus may take {section.memory_mb} (monitoring.memoryMb)"
        )
        yield Problem(key="monitoring.grafana.memoryMb", value=show(limit), text=text)


def password(context: Context) -> Iterator[Problem]:
    """Require a printable password that Prometheus and Grafana accept."""
    section = context.config.monitoring
    if section.password is None:
        return
    text, least = section.password.get_secret_value(), SHORTEST_FOR_GRAFANA if section.grafana.enabled else 1
    # Prometheus strips surrounding whitespace when it reads its own password.
    is_word = text == text.strip() and text.isprintable()
    if len(text) < least or not is_word or len(text.encode()) > LONGEST_PASSWORD:
        size = f"{least} to {LONGEST_PASSWORD} bytes"
        message = f"must be one line of {size}, without leading or trailing spaces (the value is not shown)"
        yield Problem(key="monitoring.password", text=message)


def account(context: Context) -> Iterator[Problem]:
    """Reject users that have the name of monitoring's database account."""
    config = context.config
    if not config.monitoring.enabled:
        return
    named = {f"database.users[{index}].name": user.name for index, user in enumerate(config.database.users)}
    if config.wordpress.enabled:
        named["wordpress.database"] = config.wordpress.database
    for key, name in named.items():
        if name == ACCOUNT:
            text = "is the account that monitoring.enabled uses to scrape the members; choose another name"
            yield Problem(key=key, value=show(name), text=text)


def mail(context: Context) -> Iterator[Problem]:
    """Require all settings that are needed to send mail."""
    section = context.config.monitoring.alerts.mail
    if not section.to:
        return
    for index, address in enumerate(section.to):
        if not _ADDRESS.fullmatch(address):
            text = "must be a mail address, such as dba@example.com"
            yield Problem(key=f"monitoring.alerts.mail.to[{index}]", value=show(address), text=text)
    if not _ADDRESS.fullmatch(section.sender or ""):
        text = "must be the mail address that alerts come from, such as galera@example.com"
        yield Problem(key="monitoring.alerts.mail.sender", value=show(section.sender), text=text)
    if not _SERVER.fullmatch(section.server or ""):
        text = "must be a mail server with its port, such as smtp.example.com:587"
        yield Problem(key="monitoring.alerts.mail.server", value=show(section.server), text=text)
    if (section.user is None) != (section.password is None):
        text = "must be set together with monitoring.alerts.mail.password: set both or neither"
        yield Problem(key="monitoring.alerts.mail.user", value=show(section.user), text=text)
    # Port 465 always uses TLS, whatever the setting.
    if section.password is not None and not section.tls and not (section.server or "").endswith(":465"):
        text = "must be true if there is a password, which Alertmanager sends only over TLS"
        yield Problem(key="monitoring.alerts.mail.tls", value=show(section.tls), text=text)


def own_container(context: Context) -> Iterator[Problem]:
    """Warn of a loopback mail server. `up` tests from the host, so it would miss that the container fails."""
    section = context.config.monitoring.alerts.mail
    if section.to and is_loopback(f"smtp://{section.server or ''}"):
        yield Problem(key="monitoring.alerts.mail.server", text=LOOPBACK, is_warning=True)


def rules(context: Context) -> Iterator[Problem]:
    """Check the structure of the user's rule file. Prometheus validates the expressions itself."""
    text = context.config.monitoring.rules
    if not text:
        return
    try:
        content = yaml.load(text, LimitedLoader)  # noqa: S506 -- it is a SafeLoader
    except LimitError as exc:
        yield Problem(key="monitoring.rules", text=str(exc))
        return
    except yaml.YAMLError as exc:
        message = " ".join(str(exc).split())
        yield Problem(key="monitoring.rules", text=f"is not valid YAML: {message}")
        return
    groups = content.get("groups") if isinstance(content, dict) else None
    if not isinstance(groups, list) or not groups:
        yield Problem(key="monitoring.rules", text="must begin with `groups:` and a list of groups")
        return
    for number, group in enumerate(groups, 1):
        named = isinstance(group, dict) and group.get("name") and isinstance(group.get("rules"), list)
        if not named:
            yield Problem(key="monitoring.rules", text=f"needs `name` and a list `rules` in group {number}")
            continue
        for place, rule in enumerate(group["rules"], 1):
            if not (isinstance(rule, dict) and rule.get("expr") and ("alert" in rule) != ("record" in rule)):
                where = f"rule {place} of group {group['name']}"
                text = f"needs `expr`, and `alert` or `record`, in {where}"
                yield Problem(key="monitoring.rules", text=text)


# A check is skipped while a key in its `reads` has no known value, because it is invalid or still encrypted.
# Problems with such a key are dropped in any case, so a check need not list the key that it reports.
CHECKS = (
    Check(reads=("monitoring.enabled", "servers.count", "servers.hostnamePrefix"), find=place),
    Check(
        reads=("monitoring", "servers.memoryMb", "servers.flavor", "servers.count", *MEMBERS),
        find=memory,
    ),
    Check(reads=("monitoring.grafana.enabled",), find=password),
    Check(reads=(), find=mail),
    Check(reads=(), find=rules),
    Check(reads=(), find=own_container),
    Check(reads=("monitoring.enabled", "wordpress.enabled"), find=account),
)
