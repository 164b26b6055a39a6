"""Runs the preflight on all servers of a stack in parallel, and collects their identities and findings.

The preflight is the read-only check in `up` and `doctor`. An entry is an item of `servers.existing`, and a
record is what the last deployment stored of that server. A `Contact` is an SSH session with the server's
facts. `Group` (group.py) has the checks. Its `staying` servers carry the stack's claim, the file that marks
them as its own, and its `new` ones do not.
"""

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

from components.host import DiskPlan
from components.preflight.contact import (
    Contact,
    ContactError,
    Dialer,
    examine,
    is_same_address,
    recorded_login,
)
from components.preflight.facts import facts_script
from components.preflight.group import DEFAULT_MTU, Group, Surveyed, disk_of
from components.preflight.lost import has_only_staying_voters, obstacles
from components.preflight.openssh import tried_with_openssh
from galera_swarm.settings import Settings
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.sizing import Hardware
from providers.server_checks import Finding
from providers.ssh import HostKeyChangedError, Login, Session
from providers.swarm.docker_releases import needs_alpn

#: Seconds for a server to answer; one that another provider has just created may still be booting.
ANSWER_SECONDS, BOOT_SECONDS = 8.0, 180.0
#: Checks the state of the servers that the stack runs on, as `status` does. It gets a session to each.
Diagnose = Callable[[Mapping[str, Session]], Sequence[Finding]]


@dataclass(frozen=True, kw_only=True)
class Survey:
    """The result of a preflight. mtu: of the network between the servers. hardware: for sizing the members.

    lost: servers that are replaced or removed, and without which the swarm and the database already run.
    newer_joiners: whether some servers have or will get Docker 28 or newer, but not the first.
    """

    findings: Sequence[Finding]
    servers: Mapping[str, Surveyed] = field(default_factory=dict)
    mtu: int = DEFAULT_MTU
    lost: Sequence[str] = ()
    newer_joiners: bool = False
    hardware: Mapping[str, Hardware] = field(default_factory=dict)

    @property
    def problems(self) -> list[Finding]:
        """Return the findings that stop a deployment."""
        return [finding for finding in self.findings if not finding.is_warning]

    @property
    def warnings(self) -> list[Finding]:
        """Return the findings that do not stop a deployment."""
        return [finding for finding in self.findings if finding.is_warning]


def report(stack: str, problems: Sequence[Finding]) -> str:
    """Return the message with which a run ends before it has changed anything."""
    noun = "problem" if len(problems) == 1 else "problems"
    head = f"The servers of stack {stack} have {len(problems)} {noun}; nothing has been changed."
    return "\n".join([head, *(f"  - {problem}" for problem in problems)])


def survey_existing(
    settings: Settings, entries: Sequence[ExistingServer], *, diagnose: Diagnose | None = None
) -> Survey:
    """Examine existing servers without changing anything.

    A new server gets every check. One that the stack runs on gets them only with `diagnose`, and may be down
    otherwise: a deployment has to be able to repair a stack that is not well.
    """
    thorough = diagnose is not None
    with ExitStack() as sessions:
        by_name = {entry.name: entry for entry in entries}
        contacts, failures = _contact_all(
            list(by_name), lambda name: _enter(settings, by_name[name], sessions, thorough=thorough)
        )
        group = Group(settings, contacts, by_name)
        findings = []
        for name, failure in failures.items():
            if (
                not thorough
                and failure.is_unreachable
                and _is_as_recorded(by_name[name], settings.records.get(name))
            ):
                findings.append(
                    Finding(name, "login", failure.finding.text, failure.finding.fix, is_warning=True)
                )
            else:
                findings.append(failure.finding)
        findings += _diagnosed(group, group.staying, diagnose) if diagnose else group.findings(thorough=False)
        findings.sort(key=lambda finding: list(by_name).index(finding.server))
        if lost := _lost(settings, group, sessions):
            findings += obstacles(lost, group.staying, group.new, settings)
        if any(not finding.is_warning for finding in findings):
            return Survey(findings=findings)
        servers = {name: group.surveyed(name) for name in by_name}
        newer = [contact.name for contact in contacts if needs_alpn(contact.facts.docker_version)]
        return Survey(
            findings=findings,
            servers=servers,
            mtu=group.mtu,
            hardware=group.hardware,
            lost=lost,
            newer_joiners=bool(newer) and settings.servers[0].name not in newer,
        )


def survey_ordered(
    settings: Settings, logins: Mapping[str, Login], private_ips: Mapping[str, str], diagnose: Diagnose
) -> Survey:
    """Run the checks of a running stack, on servers that it has ordered from the cloud."""

    def enter(name: str) -> Contact:
        dialer = Dialer(name=name, root=settings.root, sessions=sessions, seconds=ANSWER_SECONDS)
        try:
            login, session = dialer.with_any_key(logins[name], [logins[name].key_file])
        except HostKeyChangedError as exc:
            problem, _, fix = str(exc).partition("; ")
            raise ContactError(Finding(name, "host key", problem, fix)) from exc
        return examine(name, login, session, facts_script(DiskPlan(filesystem="none"), settings.images))

    with ExitStack() as sessions:
        contacts, failures = _contact_all(list(logins), enter)
        group = Group(settings, contacts, {}, private_ips)
        unreached = [failure.finding for failure in failures.values()]
        return Survey(findings=[*unreached, *_diagnosed(group, contacts, diagnose)])


def _diagnosed(group: Group, deployed: Sequence[Contact], diagnose: Diagnose) -> list[Finding]:
    """Return the diagnosis of the deployed servers, and then the other findings that do not repeat it."""
    found = list(diagnose({server.name: server.session for server in deployed}))
    known = {(finding.server, finding.text) for finding in found}
    return found + [new for new in group.findings(thorough=True) if (new.server, new.text) not in known]


def _lost(settings: Settings, group: Group, sessions: ExitStack) -> list[str]:
    """Return the replaced or removed servers whose machines are gone, so that the quorum guard ignores them.

    The result is empty for a single server, which needs no exception.
    """
    records, kept = (
        settings.records,
        set(settings.config.servers.names) - {contact.name for contact in group.new},
    )
    leaving = sorted(set(records) - kept)
    if len(leaving) < 2 or settings.database.mode != "ordered" or not has_only_staying_voters(group.staying):
        return []
    contacts, failures = _contact_all(
        leaving, lambda name: _enter(settings, _recorded_entry(name, records[name]), sessions, thorough=False)
    )
    lost = [
        contact.name
        for contact in contacts
        if contact.facts.claim.get("id") != records[contact.name]["serverId"]
    ]
    lost += [
        name
        for name, failure in failures.items()
        if failure.is_unreachable or failure.finding.check == "host key"
    ]
    return sorted(lost) if len(lost) > 1 else []


def _recorded_entry(name: str, record: Mapping[str, Any]) -> ExistingServer:
    login = Login.from_output(record["login"])
    jump = login.jump and f"{login.jump.user}@[{login.jump.address}]:{login.jump.port}"
    known = {"name": name, "host": login.address, "port": login.port, "user": login.user}
    return ExistingServer.model_validate({**known, "keyFile": login.key_file, "jumpHost": jump})


def _contact_all(
    names: Sequence[str], enter: Callable[[str], Contact]
) -> tuple[list[Contact], dict[str, ContactError]]:
    """Call `enter` for all names in parallel. Return the contacts, and the failures by name."""
    contacts, failures = [], {}
    # Fewer than sshd's MaxStartups, since all may go through one jump host.
    with ThreadPoolExecutor(max_workers=8) as pool:
        for name, future in [(name, pool.submit(enter, name)) for name in names]:
            try:
                contacts.append(future.result())
            except ContactError as exc:
                failures[name] = exc
    return contacts, failures


def _enter(settings: Settings, entry: ExistingServer, sessions: ExitStack, *, thorough: bool) -> Contact:
    """Log in and read the facts. A server that another resource creates (`pending`) may be booting."""
    record = settings.records.get(entry.name)
    is_starting = entry.name in settings.pending and not _is_as_recorded(entry, record)
    seconds = BOOT_SECONDS if is_starting else ANSWER_SECONDS
    dialer = Dialer(
        name=entry.name, root=settings.root, sessions=sessions, seconds=seconds, is_starting=is_starting
    )
    login, session = dialer.enter(entry, recorded_login(record))
    script = facts_script(disk_of(settings, entry.name), settings.images, settings.network.encrypted)
    server = examine(entry.name, login, session, script)
    if thorough or login != recorded_login(record) or (server.limited_at and not login.tunnel):
        return tried_with_openssh(server, settings.root, is_new=not server.facts.one("prepared"))
    return server


def _is_as_recorded(entry: ExistingServer, record: Mapping[str, Any] | None) -> bool:
    """Return whether the entry still describes the recorded machine, judged without contacting it."""
    login = recorded_login(record)
    return (
        record is not None
        and login is not None
        and is_same_address(login, Login(address=entry.host, port=entry.port))
        and (entry.user, bool(entry.jump)) == (login.user, bool(login.jump))
        and entry.pinned_host_key in (None, login.host_key)
        and entry.private_ip in (None, record["privateIp"])
    )
