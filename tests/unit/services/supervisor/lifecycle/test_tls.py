"""The member's copy of its certificate, and when it is reloaded."""

import os

import pytest

from tests.unit.services.galera.shell import Shell


def test_without_tls_no_option_is_set(shell: Shell) -> None:
    assert (
        shell.run("tls_options; await_certificates; renew_certificates; ls $run_dir/tls 2>&1 | wc -l") == "1"
    )


@pytest.mark.parametrize(("seconds", "flushes"), [(0, 0), (60, 1), (-60, 1)])
def test_a_new_certificate_is_loaded_whatever_its_timestamp(shell: Shell, seconds: int, flushes: int) -> None:
    laid = shell.peers.root / "laid"
    laid.mkdir()
    certificate = laid / "clients.pem"
    certificate.write_text("one")
    (shell.peers.root / "secrets" / "galera_monitor_password").write_text("m\n")
    shell.peers.program("mariadb", 'printf "%s\\n" "${@: -1}" >>"$run_dir/asked"')
    shell.run("await_certificates", GALERA_TLS_CLIENTS="optional", tls_dir=str(laid))
    if seconds:
        taken = certificate.stat().st_mtime
        certificate.write_text("two")
        os.utime(certificate, (taken + seconds, taken + seconds))
    shell.run("renew_certificates; renew_certificates", GALERA_TLS_CLIENTS="optional", tls_dir=str(laid))
    asked = shell.run_dir / "asked"
    assert (asked.read_text() if asked.exists() else "").count("FLUSH LOCAL SSL") == flushes
    assert (shell.run_dir / "tls" / "clients.pem").read_text() == certificate.read_text()


@pytest.mark.parametrize("renewed", [True, False], ids=["renewed", "lost"])
def test_a_server_starts_with_files_written_while_its_member_waited(shell: Shell, *, renewed: bool) -> None:
    """If a file is lost by then, the copy is used: the decision is made, and peers rely on it."""
    laid = shell.peers.root / "laid"
    laid.mkdir()
    names = ("clients.pem", "members.pem", "members-authority.pem")
    for name in names:
        (laid / name).write_text("one")
    shell.peers.program("mariadbd", 'cat "$run_dir"/tls/*.pem >"$run_dir/shown"')
    change = "printf two | tee $tls_dir/{clients,members,members-authority}.pem >/dev/null"
    script = f"await_certificates; {change if renewed else 'rm $tls_dir/*'}"
    start = 'node_address=10.0.0.1 view_floor=-1 action=birth; start_server "" - --wsrep-new-cluster && wait'
    more = {"GALERA_TLS_CLIENTS": "optional", "GALERA_TLS_MEMBERS": "required", "tls_dir": str(laid)}
    assert shell.run(f"{script}; {start}", **more) == ""
    assert (shell.run_dir / "shown").read_text() == ("two" if renewed else "one") * len(names)


def test_a_failed_reload_is_retried(shell: Shell) -> None:
    laid = shell.peers.root / "laid"
    laid.mkdir()
    (laid / "clients.pem").write_text("one")
    (shell.peers.root / "secrets" / "galera_monitor_password").write_text("m\n")
    shell.peers.program("mariadb", "echo 'not now' >&2; exit 1")
    script = (
        "await_certificates; touch -d tomorrow $tls_dir/clients.pem; renew_certificates; renew_certificates"
    )
    output = shell.run(script, GALERA_TLS_CLIENTS="optional", tls_dir=str(laid))
    assert output.count("Cannot load the new certificates yet: not now") == 2


@pytest.mark.parametrize(
    ("files", "clients", "times"),
    [
        ({}, "optional", 0),
        ({"clients": "required\n"}, "optional", 0),
        ({"clients": "optional\n", "demanded": ""}, "optional", 0),
        ({"clients": "required\n", "demanded": ""}, "optional", 1),
        ({"clients": "required\n", "demanded": ""}, "", 0),
    ],
)
def test_clients_without_tls_are_refused_once_both_files_agree(
    shell: Shell, files: dict[str, str], clients: str, times: int
) -> None:
    """The settings are written before the stack's own clients change, and the other file afterwards."""
    laid = shell.peers.root / "laid"
    laid.mkdir()
    for name, text in files.items():
        (laid / name).write_text(text)
    asked = shell.peers.root / "asked"
    shell.peers.program("mariadb", f'printf "%s\\n" "${{@: -1}}" >>{asked}')
    (shell.peers.root / "secrets" / "galera_root_password").write_text("r\n")
    output = shell.run(
        "apply_tls_requirement; apply_tls_requirement", GALERA_TLS_CLIENTS=clients, tls_dir=str(laid)
    )
    wanted = "SET GLOBAL require_secure_transport = ON\n" * times
    assert (asked.read_text() if asked.exists() else "") == wanted
    assert output.count("Refusing clients without TLS") == times


@pytest.mark.parametrize(
    ("mode", "options"),
    [
        ("", []),
        ("optional", ["socket.ssl=yes", "socket.dynamic=yes", "evs.inactive_timeout=PT12S"]),
        ("required", ["socket.ssl=yes"]),
    ],
)
def test_the_tls_options_of_galera(shell: Shell, mode: str, options: list[str]) -> None:
    output = shell.run("members_tls_options", GALERA_TLS_MEMBERS=mode).split(";")
    assert set(options) <= set(output)
    assert ("socket.dynamic=yes" in output) is ("socket.dynamic=yes" in options)
    assert bool("".join(output)) is bool(options)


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
    shell: Shell, role: str, mode: str, asked: str, *, is_encrypted: bool
) -> None:
    shell.peers.program("wsrep_sst_mariabackup", 'echo "$*"; [[ $* == *joiner* ]] || cat')
    script = f'"$program_dir/wsrep_sst_galera_swarm" --role {role} --address 10.0.0.2'
    expected = f"sst_user=mysql\nsst_password=\nsst_remote_user={asked.partition(':')[0]}\n"
    for stdin, environment in (("", asked), (expected, "")):
        more = {"GALERA_TLS_MEMBERS": mode, "WSREP_SST_OPT_REMOTE_AUTH": environment}
        given = shell.run(script, stdin=stdin, **more)
        assert ("--defaults-group-suffix -tls" in given) is is_encrypted
        assert f"--role {role}" in given
        assert role == "joiner" or stdin.strip() in given, "its own script wants to hear it, too"


def test_a_donor_without_tls_refuses_a_joiner_that_requires_it(shell: Shell) -> None:
    shell.peers.program("wsrep_sst_mariabackup", "echo sends")
    script = '"$program_dir/wsrep_sst_galera_swarm" --role donor 2>&1; echo "status $?"'
    output = shell.run(script, stdin="sst_remote_user=t\n", GALERA_TLS_MEMBERS="")
    assert "this member has no TLS" in output
    assert "status 22" in output
    assert "sends" not in output


def test_an_sst_fails_if_a_key_is_missing(shell: Shell) -> None:
    """With ssl-mode alone, MariaDB's SST script would fall back to plain text before 10.11.19."""
    assert "encrypt=3" in shell.run("transfer_tls_options", GALERA_TLS_MEMBERS="required").splitlines()
    assert shell.run("transfer_tls_options", GALERA_TLS_MEMBERS="") == ""
