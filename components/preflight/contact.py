"""The first step of the preflight: log in to a server, find out whether sudo works, and read its facts.

The preflight is the read-only check of servers in `up` and `doctor`. A `Finding` is a problem with its fix.

An entry is a server's item in `servers.existing`. A tunnel is one shared SSH connection that carries all
logins to a server whose firewall limits the rate of new connections.
"""

import os
import re
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from components.preflight.facts import PreflightFacts
from galera_swarm.settings.model.existing import ExistingServer
from galera_swarm.settings.ssh_alias import alias_advice
from providers.server_checks import Facts, Finding
from providers.ssh import (
    AccessDeniedError,
    HostKeyChangedError,
    Login,
    LoginError,
    Session,
    SshError,
    UnreachableError,
    connect,
    presented_host_key,
)
from providers.ssh.agent import DEFAULT_KEYS, is_known_host, needs_agent
from providers.ssh.connection import offered_keys
from providers.ssh.remote_command import START_UP_ADVICE
from providers.ssh.tunnel import open_now

SUPPORTED_SYSTEMS = "use a server with Debian, Ubuntu, Rocky Linux, CentOS Stream or RHEL"
_FACTS_SECONDS = 120.0


class ContactError(Exception):
    """A server cannot be examined. is_unreachable: nothing answers, as opposed to a wrong answer."""

    def __init__(self, finding: Finding, *, is_unreachable: bool = False) -> None:
        super().__init__(str(finding))
        self.finding, self.is_unreachable = finding, is_unreachable


@dataclass(frozen=True, kw_only=True, eq=False)
class Contact:
    """A server that answered.

    login: the one that worked, with its host keys. facts: what the script facts.sh printed there.
    arrival: the server's own IP address at which this connection arrived.
    clock_offset: a lower bound, in seconds, on its clock's difference from this workstation's.
    limited_at: "[address]:port" of sshd, if the firewall rate-limits this workstation's connections.
    findings: problems of a login with the `ssh` program, which openssh.py tests; this module uses paramiko.
    """

    name: str
    login: Login
    session: Session
    facts: PreflightFacts
    arrival: str = ""
    clock_offset: float = 0.0
    forwards_tcp: bool = True
    limited_at: str = ""
    findings: Sequence[Finding] = ()


@dataclass(frozen=True, kw_only=True)
class Dialer:
    """Opens sessions that last until `sessions` is closed.

    name: the server's. root: the project's directory. seconds: how long a server may take to answer.
    is_starting: the server may have been created a moment ago, and get its keys after sshd has started.
    """

    name: str
    root: Path
    sessions: ExitStack
    seconds: float
    is_starting: bool = False

    def enter(self, entry: ExistingServer, recorded: Login | None) -> tuple[Login, Session]:
        """Log in with the entry's settings.

        `recorded` is the login that worked last time. Raises ContactError.
        """
        try:
            return self._enter(entry, recorded)
        except ContactError as exc:
            # The host may be an alias in ~/.ssh/config, which is not read. The advice says so, unless an
            # unreachable host has worked before under this name.
            if exc.finding.check != "login" or (
                exc.is_unreachable and recorded and recorded.address == entry.host
            ):
                raise
            fix = alias_advice(entry, is_unreachable=exc.is_unreachable)
            if not fix:
                raise
            finding = replace(exc.finding, fix=fix if exc.is_unreachable else f"{exc.finding.fix}; {fix}")
            raise ContactError(finding, is_unreachable=exc.is_unreachable) from exc

    def _enter(self, entry: ExistingServer, recorded: Login | None) -> tuple[Login, Session]:
        """Log in through the jump host, if any, and require the pinned or recorded host key."""
        login = Login(address=entry.host, port=entry.port, user=entry.user)
        if entry.jump:
            jump = Login(address=entry.jump.host, port=entry.jump.port, user=entry.jump.user)
            keys = list(dict.fromkeys([entry.key_file, None]))
            login = replace(login, jump=self._enter_jump(jump, keys, recorded.jump if recorded else None))
        before = recorded if recorded and is_same_address(recorded, login) else None
        login = replace(login, host_key=entry.pinned_host_key or (before.host_key if before else None))
        try:
            # Before the first `up` has recorded it, `doctor` and a preview may have left a tunnel open.
            if tunnel := (before and before.tunnel) or open_now(login.shared_socket, self.root):
                with suppress(ContactError):
                    return self.with_any_key(replace(login, tunnel=tunnel), [entry.key_file], before)
            return self.with_any_key(login, [entry.key_file], before)
        except HostKeyChangedError as exc:
            source = "its hostKey" if entry.host_key else "the one recorded at first contact"
            problem = f"{login} presents another host key than {source}"
            fix = (
                "if it was reinstalled, compare the key with /etc/ssh/ssh_host_*.pub on its console and set"
                f" hostKey: {exc.presented}; otherwise another machine answers at that address"
            )
            raise ContactError(Finding(self.name, "host key", problem, fix)) from exc

    def with_any_key(
        self, login: Login, key_files: Sequence[str | None], before: Login | None = None
    ) -> tuple[Login, Session]:
        """Log in with the first key that works, last time's first.

        Raises ContactError or HostKeyChangedError.
        """
        ordered = sorted(key_files, key=lambda path: before is None or path != before.key_file)
        for key_file in ordered:
            tried = replace(login, key_file=key_file)
            try:
                denied = None if self.is_starting else 0.0
                opened = connect(
                    tried.target(self.root), deadline_seconds=self.seconds, denied_seconds=denied
                )
                session = self.sessions.enter_context(opened)
            except AccessDeniedError:
                continue
            except HostKeyChangedError:
                raise
            except SshError as exc:
                cause = exc.__cause__ or exc
                problem = f"{login} does not answer SSH ({str(cause) or type(cause).__name__})"
                fix = "check that it is up, that host and port are right, and that no firewall is in the way"
                raise ContactError(Finding(self.name, "login", problem, fix), is_unreachable=True) from exc
            return replace(tried, host_key=presented_host_key(session)), session
        raise ContactError(self._denied(login, ordered))

    def _enter_jump(self, jump: Login, keys: Sequence[str | None], recorded: Login | None) -> Login:
        """Return the jump host's login. A changed host key is accepted if ~/.ssh/known_hosts has it."""
        before = recorded if recorded and is_same_address(recorded, jump) else None
        try:
            login, session = self.with_any_key(
                replace(jump, host_key=before.host_key if before else None), keys, before
            )
        except HostKeyChangedError as exc:
            if not is_known_host(jump.address, jump.port, exc.presented):
                problem = (
                    f"the jump host {jump} presents another host key than the one recorded at first contact"
                )
                fix = (
                    f"if it was reinstalled, verify the key and add it to ~/.ssh/known_hosts: {exc.presented}"
                )
                raise ContactError(Finding(self.name, "host key", problem, fix)) from exc
            login, session = self.with_any_key(replace(jump, host_key=exc.presented), keys, before)
        session.close()
        return login

    def _denied(self, login: Login, key_files: Sequence[str | None]) -> Finding:
        """Return why no key was accepted."""
        offered, locked = list[str](), list[str]()
        for key_file in key_files:
            try:
                with offered_keys(replace(login, key_file=key_file).target(self.root)) as keys:
                    offered += [key_file or "the keys of the SSH agent and of ~/.ssh"] * bool(keys)
            except AccessDeniedError as exc:
                return Finding(self.name, "login", str(exc).partition(";")[0], "make that file readable")
            locked += [key_file] if key_file else filter(_has_passphrase, DEFAULT_KEYS)
        if locked and not offered:
            problem = f"the key {locked[0]} has a passphrase and is in no SSH agent"
            return Finding(self.name, "login", problem, f"run `ssh-add {locked[0]}`")
        if not offered:
            return Finding(
                self.name, "login", f"there is no SSH key for {login}", "set keyFile, or run `ssh-add`"
            )
        fix = f"correct user or keyFile, or add the public key to ~{login.user}/.ssh/authorized_keys there"
        return Finding(self.name, "login", f"{login} does not accept {' or '.join(offered)}", fix)


def _has_passphrase(file: str) -> bool:
    path = Path(file).expanduser()
    return os.access(path, os.R_OK) and needs_agent(path.read_text(errors="replace"))


def is_same_address(login: Login, other: Login) -> bool:
    """Return whether both lead to the same SSH daemon, whoever logs in and through whichever jump host."""
    return (login.address.lower(), login.port) == (other.address.lower(), other.port)


def examine(name: str, login: Login, session: Session, script: str) -> Contact:
    """Run `script` to read the server's facts. Raises ContactError.

    The greeting's `words` are the server's time, the client's address and port, and the server's.
    """
    try:
        asked = time.time()
        hello = session.without_sudo().run('echo "hello=$(date +%s) $SSH_CONNECTION"', timeout_seconds=30.0)
        answered = time.time()
        done = session.run("bash -s", stdin=script, timeout_seconds=_FACTS_SECONDS)
    except LoginError as exc:
        raise ContactError(_cannot_run(name, login, exc.reason)) from exc
    except SshError as exc:
        raise ContactError(Finding(name, "login", str(exc), "run this again"), is_unreachable=True) from exc
    facts, words = PreflightFacts.parse(done.stdout), Facts.parse(hello.stdout).one("hello").split()
    if not facts.one("end") or not words:
        raise ContactError(_cannot_run(name, login, done.reason()))
    clock = int(words[0])
    return Contact(
        name=name,
        login=login,
        session=session,
        facts=facts,
        arrival=words[3] if len(words) > 3 else "",
        clock_offset=max(clock - answered, asked - clock - 1, 0.0),
        limited_at=f"[{words[3]}]:{words[4]}" if len(words) > 4 and facts.is_counting(words[1]) else "",
        forwards_tcp=_forwards(session, int(words[4]) if len(words) > 4 else login.port),
    )


def _cannot_run(name: str, login: Login, reason: str) -> Finding:
    """Return why a login that succeeded cannot run commands as root."""
    if named := re.search(r'login as the user "?([\w.-]+)', reason):  # cloud-init's forced command
        return Finding(name, "login", f"{login} is not allowed to log in", f"set user: {named[1]}")
    if login.user != "root" and "sudo" in reason:
        fix = f"install sudo, and write `{login.user} ALL=(ALL) NOPASSWD: ALL` to /etc/sudoers.d/{login.user}"
        return Finding(name, "sudo", f"{login} cannot use sudo without a password ({reason})", fix)
    fix = f"{SUPPORTED_SYSTEMS}, and {START_UP_ADVICE}"
    return Finding(name, "OS", f"{login} cannot run bash as root ({reason})", fix)


def _forwards(session: Session, ssh_port: int) -> bool:
    """Return whether the SSH daemon allows port forwarding, through which SQL reaches the members."""
    try:
        session.open_channel("127.0.0.1", ssh_port).close()
    except UnreachableError as exc:
        return "prohibited" not in str(exc).lower()
    except SshError:
        return True
    return True


def recorded_login(record: Mapping[str, Any] | None) -> Login | None:
    """Return how the last deployment logged in."""
    return Login.from_output(record["login"]) if record else None
