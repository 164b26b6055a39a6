"""The member's copy of its certificate, when it is reloaded, and which transfers are encrypted."""

import os
import subprocess
from importlib.resources import files
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.flavors.options import provider_options, server_options
from galera_swarm.services.supervisor.lifecycle.certificates import Certificates
from galera_swarm.services.supervisor.sql import SqlError
from tests.unit.services.supervisor.lifecycle.fake_programs import FakePrograms
from tests.unit.services.supervisor.lifecycle.members import FakeSession, parts_in, run_fake_server

NAMES = ("clients.pem", "members.pem", "members-authority.pem")


def certificates_in(
    root: Path, session: FakeSession, clients: str = "optional", members: str = ""
) -> Certificates:
    """Return those of a Primary member, which it has copied."""
    parts = parts_in(root, tls_clients=clients, tls_members=members)
    for name in NAMES:
        (parts.paths.tls / name).write_text("one\n")
    made = Certificates(parts.settings, parts.paths, parts.state, lambda: session, lambda: session)
    made.await_all()
    run_fake_server(parts.state)
    return made


def test_without_tls_no_option_is_set(tmp_path: Path) -> None:
    certificates = certificates_in(tmp_path, session := FakeSession(), clients="")
    certificates.turn()
    assert certificates.start_options() == session.statements == []
    assert not (tmp_path / "run/tls").exists()


def test_a_member_waits_for_its_certificate(tmp_path: Path) -> None:
    certificates = certificates_in(tmp_path, FakeSession())
    (tmp_path / "tls/clients.pem").unlink()
    certificates.await_all(sleep=lambda _: (tmp_path / "tls/clients.pem").write_text("late\n"))
    assert certificates.state.reason.endswith("[v1 no-certificates]")
    assert (tmp_path / "run/tls/clients.pem").read_text() == "late\n"


@pytest.mark.parametrize(("seconds", "flushes"), [(0, 0), (60, 1), (-60, 1)])
def test_a_new_certificate_is_loaded_whatever_its_timestamp(
    tmp_path: Path, seconds: int, flushes: int
) -> None:
    certificates, laid = certificates_in(tmp_path, session := FakeSession()), tmp_path / "tls/clients.pem"
    if seconds:
        taken = laid.stat().st_mtime
        laid.write_text("two\n")
        os.utime(laid, (taken + seconds, taken + seconds))
    certificates.turn()
    certificates.turn()
    assert session.statements == ["FLUSH LOCAL SSL"] * flushes
    assert (tmp_path / "run/tls/clients.pem").read_text() == laid.read_text()


@pytest.mark.parametrize("is_renewed", [True, False], ids=["renewed", "lost"])
def test_a_server_starts_with_files_written_while_its_member_waited(
    tmp_path: Path, *, is_renewed: bool
) -> None:
    """If a file is lost by then, the copy is used: the decision is made, and peers rely on it."""
    certificates = certificates_in(tmp_path, FakeSession(), members="required")
    for laid in (tmp_path / "tls" / name for name in NAMES):
        laid.unlink()
        if is_renewed:
            laid.write_text("two\n")
    certificates.start_options()
    assert {(tmp_path / "run/tls" / name).read_text() for name in NAMES} == {
        "two\n" if is_renewed else "one\n"
    }


def test_a_failed_reload_is_retried(tmp_path: Path) -> None:
    def refuse(_statement: str) -> list[tuple[str]]:
        raise SqlError(1105, "not now")

    certificates = certificates_in(tmp_path, FakeSession(refuse))
    os.utime(tmp_path / "tls/clients.pem", (1, 1))
    certificates.turn()
    certificates.turn()
    assert (
        certificates.state.log.read_text().count("Cannot load the new certificates yet: ERROR 1105: not now")
        == 2
    )


@pytest.mark.parametrize(
    ("laid", "clients", "times"),
    [
        ({}, "optional", 0),
        ({"clients": "required\n"}, "optional", 0),
        ({"clients": "optional\n", "demanded": ""}, "optional", 0),
        ({"clients": "required\n", "demanded": ""}, "optional", 1),
        ({"clients": "required\n", "demanded": ""}, "", 0),
    ],
)
def test_clients_without_tls_are_refused_once_both_files_agree(
    tmp_path: Path, laid: dict[str, str], clients: str, times: int
) -> None:
    """The settings are written before the stack's own clients change, and the other file afterwards."""
    certificates = certificates_in(tmp_path, session := FakeSession(), clients)
    for name, text in laid.items():
        (tmp_path / "tls" / name).write_text(text)
    certificates.turn()
    certificates.turn()
    assert session.statements == ["SET GLOBAL require_secure_transport = ON"] * times
    assert certificates.state.log.read_text().count("Refusing clients without TLS") == times
    assert certificates.start_options() == ["--require-secure-transport=ON"] * times


@pytest.mark.parametrize(
    ("mode", "expected"),
    [
        ("", {"socket.ssl": None, "socket.dynamic": None, "evs.inactive_timeout": "PT4S"}),
        ("optional", {"socket.ssl": "yes", "socket.dynamic": "yes", "evs.inactive_timeout": "PT12S"}),
        ("required", {"socket.ssl": "yes", "socket.dynamic": None, "evs.inactive_timeout": "PT4S"}),
    ],
)
def test_the_tls_options_of_galera(tmp_path: Path, mode: str, expected: dict[str, str | None]) -> None:
    parts = parts_in(tmp_path, tls_members=mode)
    options = dict(
        each.split("=") for each in provider_options(parts.settings, parts.paths).split(";") if each
    )
    assert {name: options.get(name) for name in expected} == expected


@pytest.mark.parametrize("mode", ["required", ""])
def test_an_sst_fails_if_a_key_is_missing(tmp_path: Path, mode: str) -> None:
    """With ssl-mode alone, MariaDB's SST script would fall back to plain text before 10.11.19."""
    lines = server_options(parts_in(tmp_path, tls_members=mode).flavor, Path("library"))
    assert ("encrypt=3" in lines) == ("[sst-tls]" in lines) == bool(mode)


def transfer(root: Path, role: str, stdin: str, **variables: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [
            str(files("galera_swarm.services") / "galera/wsrep_sst_galera_swarm"),
            "--role",
            role,
            "--port",
            "0",
        ],
        input=stdin,
        env={"PATH": os.environ["PATH"], "run_dir": str(root), **variables},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize(
    ("role", "mode", "asked", "is_encrypted"),
    [
        ("joiner", "", "", False),
        ("joiner", "optional", "", False),
        ("joiner", "required", "", True),
        ("donor", "optional", "", False),
        ("donor", "required", "", False),
        ("donor", "optional", "t:word", True),
        ("donor", "required", "t:word", True),
    ],
)
def test_the_joiner_decides_whether_a_transfer_is_encrypted(
    tmp_path: Path, programs: FakePrograms, role: str, mode: str, asked: str, *, is_encrypted: bool
) -> None:
    programs.add("wsrep_sst_mariabackup", 'echo "$*"; [[ $* == *joiner* ]] || cat')
    lines = f"sst_user=mysql\nsst_password=\nsst_remote_user={asked.partition(':')[0]}\n"
    for stdin, credential in (("", asked), (lines, "")):
        given = transfer(
            tmp_path, role, stdin, GALERA_TLS_MEMBERS=mode, WSREP_SST_OPT_REMOTE_AUTH=credential
        ).stdout
        assert ("--defaults-group-suffix -tls" in given) is is_encrypted
        assert f"--role {role}" in given
        assert role == "joiner" or stdin.strip() in given, "the image's script reads it too"


def test_a_donor_without_tls_refuses_a_joiner_that_requires_it(
    tmp_path: Path, programs: FakePrograms
) -> None:
    programs.add("wsrep_sst_mariabackup", "echo sends")
    done = transfer(tmp_path, "donor", "sst_remote_user=t\n")
    assert "this member has no TLS" in done.stderr
    assert (done.returncode, done.stdout) == (22, "")
