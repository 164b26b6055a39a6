"""The server's configuration, the member's address, and the SQL of the accounts."""

import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from galera_swarm.settings import my_cnf, sizing
from galera_swarm.settings.model import StackConfig
from tests.e2e.docker_keys import REACHING
from tests.member_scripts import program_dir
from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE, UUID_A

ROUTES = """Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
eth1 00000000 010012AC 0003 0 0 0 00000000 0 0 0
eth0 0000000A 00000000 0001 0 0 0 00FFFFFF 0 0 0
eth1 000012AC 00000000 0001 0 0 0 0000FFFF 0 0 0
"""


def test_a_stop_while_the_entrypoint_loads_its_parts_is_handled(tmp_path: Path) -> None:
    """Death by the signal, which Python reports as -15, would not happen to PID 1."""
    (tmp_path / "member.sh").write_text("kill $$\n")
    stopped = subprocess.run([SERVICE / "entrypoint"], env={"program_dir": str(tmp_path)}, check=False)
    assert stopped.returncode == 0


@pytest.mark.parametrize(
    "command",
    ["a=$(stop) b=$(echo)", "a=($(stop) $(echo))", "[[ $(stop) == $(echo) ]]", ': "$(stop)" "$(echo)"'],
)
def test_a_stop_between_two_command_substitutions_is_not_lost(tmp_path: Path, command: str) -> None:
    """The fake `say` stands for any code that runs while there is no server."""
    for script in program_dir().glob("*.sh"):
        (tmp_path / script.name).touch()
    shutil.copy(program_dir() / "signals.sh", tmp_path)
    (tmp_path / "member.sh").write_text(f"""
        has_handlers() {{ grep -q '^SigCgt.*[89a-f]..$' /proc/$$/status; }} # USR2's is the last to be set
        stop() {{
            until has_handlers || ((SECONDS > 20)); do :; done
            kill $$
            while kill -0 "$member" 2>/dev/null && ((SECONDS < 20)); do :; done
        }}
        say() {{ member=$BASHPID; [[ $1 == Stopped ]] || {{ {command}; echo went on; }}; }}
        run_dir=/; end_discovery() {{ echo unregistered; }}
    """)
    stopped = subprocess.run(
        [SERVICE / "entrypoint"],
        env={"program_dir": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (stopped.returncode, stopped.stdout, stopped.stderr) == (0, "unregistered\n", "")


def test_the_networks_of_the_kernel(shell: Shell) -> None:
    lines = shell.run("local_networks", stdin=ROUTES).splitlines()
    assert lines == [
        "0 0 eth1",
        f"{10 << 24} {0xFFFFFF00} eth0",
        f"{(172 << 24) | (18 << 16)} {0xFFFF0000} eth1",
    ]


def test_an_address_as_a_number(shell: Shell) -> None:
    assert shell.run("ip_number 10.141.0.2") == str((10 << 24) | (141 << 16) | 2)


@pytest.mark.parametrize(
    ("resolved", "peer_address", "address"),
    [
        ("10.0.0.5 10.0.0.6", "", "10.0.0.5"),
        ("172.18.0.3", "10.0.0.9", "172.18.0.3"),
        ("10.0.0.9", "10.0.0.9", "10.0.0.5"),
        ("", "", "10.0.0.5"),
    ],
)
def test_our_address_is_the_one_peers_can_reach(
    shell: Shell, resolved: str, peer_address: str, address: str
) -> None:
    shell.peers.program("hostname", "echo '172.18.0.3 10.0.0.5 fe80::1 '")
    shell.peers.program("getent", f"printf '%s STREAM\\n' {resolved}" if resolved else "exit 2")
    script = f"own_address {peer_address}"
    routes = shell.run_dir / "routes"
    routes.write_text(ROUTES)
    body = f"eval \"$(declare -f own_address | sed 's#/proc/net/route#{routes}#')\"; {script}"
    assert shell.run(body) == address


def test_our_options_come_last(shell: Shell) -> None:
    conf = shell.run_dir / "conf.d"
    conf.mkdir()
    shell.run(
        "galera_library() { printf /lib/galera.so; }; write_server_config",
        GALERA_BUFFER_POOL_MB="64",
        GALERA_MAX_CONNECTIONS="9",
        config_dir=str(shell.run_dir),
    )
    lines = (shell.run_dir / "my.cnf").read_text().splitlines()
    user = lines.index(f"!includedir {conf}/")
    assert lines.index("innodb_buffer_pool_size=64M") < user
    assert lines.index("max_connections=9") < user
    for owned in ("wsrep_on=ON", "wsrep_cluster_name=test", "binlog_format=ROW", "wsrep_sst_auth=mysql:"):
        assert lines.index(owned) > user
    assert "wsrep_cluster_address" not in "\n".join(lines), "who is in the cluster is no configuration"
    assert (shell.run_dir / "my.cnf").stat().st_mode & 0o077 == 0


def test_each_key_for_the_server_sets_an_option(shell: Shell) -> None:
    """Each key's test value differs from the default. A user's option is never overridden silently."""
    tried = sizing.environment(StackConfig.model_validate({"database": REACHING["database"]}))
    plain = dict.fromkeys(tried, "7")
    conf = shell.run_dir / "conf.d"
    conf.mkdir()

    def written(variables: Mapping[str, str]) -> list[str]:
        script = "galera_library() { printf /lib/galera.so; }; write_server_config"
        shell.run(script, config_dir=str(shell.run_dir), **variables)
        return (shell.run_dir / "my.cnf").read_text().splitlines()

    whole = written(tried)
    users = whole.index(f"!includedir {conf}/")
    for name, value in tried.items():
        others = {key: value for key, value in tried.items() if key != name}
        without = written({**others, **({name: plain[name]} if name in plain else {})})
        found = [line for line in whole if line not in without and value in line]
        assert found, f"{name}={value} changes nothing"
        for line in found:
            assert whole.index(line) < users or my_cnf.owned(line.partition("=")[0]), line


@pytest.mark.parametrize(
    ("option", "there", "is_kept"),
    [
        ("log_bin={root}/var/log/mysql/mariadb-bin", "", True),
        ("log-bin-index={root}/var/log/mysql/mariadb-bin.index", "", True),
        ("log_bin={root}/var/log/mysql/mariadb-bin", "mkdir -p {root}/var/log/mysql", True),
        ("log_bin={root}/tmp/bin", "mkdir -p {root}/tmp && chmod 1777 {root}/tmp", False),
        ("general_log_file={root}/log/all.log", "mkdir -p {root}/log && touch {root}/log/other", False),
        ("log_bin={data}/binlogs/bin", "", False),
        ("log_bin=mariadb-bin", "", False),
        ("tmpdir={root}/nowhere/x", "", False),
    ],
)
def test_logs_outside_the_volume_are_kept_in_it(shell: Shell, option: str, there: str, is_kept: bool) -> None:
    places = {"root": shell.peers.root / "image", "data": shell.data}
    given = option.format(**places)
    shell.peers.program("my_print_defaults", f"echo '--{given}'")
    shell.run(f"{there.format(**places) or ':'}; link_log_directories; link_log_directories")
    directory = Path(given.partition("=")[2]).parent
    assert directory.is_symlink() is is_kept
    if is_kept:
        (directory / "log").touch()
        assert list(shell.keep.rglob("log"))


@pytest.mark.parametrize(
    ("start", "recovered", "logged", "kept"),
    [
        pytest.param("action=bootstrap", "7-1-9", "", "1", id="from InnoDB"),
        pytest.param("action=bootstrap", "0-0-0", "7-3-2 7-1-9 70-71-5", "1", id="InnoDB has none"),
        pytest.param("action=bootstrap", "", "0-71-384 7-1-9", "1", id="after a clean stop"),
        pytest.param("action=bootstrap", "7-44-9", "7-1-2", "", id="unchanged, with an outdated log"),
        pytest.param("action=bootstrap", "", "", "", id="no GTID"),
        pytest.param("action=bootstrap seqno=0", "7-1-9", "7-1-9", "", id="restored"),
        pytest.param("action=join", "7-1-9", "7-1-9", "", id="joiner"),
    ],
)
def test_a_bootstrap_keeps_the_server_id_of_the_clusters_gtids(
    shell: Shell, start: str, recovered: str, logged: str, kept: str
) -> None:
    options = "--server_id=1 --log_bin=log --wsrep_gtid_domain_id=7 --server-id=44"
    shell.peers.program("my_print_defaults", f"printf '%s\\n' {options}")
    shell.peers.program("mariadbd", 'printf "%s\\n" "$@" >"$run_dir/arguments"')
    if recovered:
        (shell.run_dir / "recovery.log").write_text(f"WSREP: Recovered position: {UUID_A}:42,{recovered}\n")
    if logged:
        (shell.data / "log.state").write_text("".join(f"{gtid}\n" for gtid in logged.split()))
    shell.run(f'node_address=10.0.0.1 view_floor=-1 seqno=42 {start}; start_server "" - && wait')
    arguments = (shell.run_dir / "arguments").read_text().split()
    assert [word for word in arguments if "server-id" in word] == [f"--server-id={kept}"] * bool(kept)
    assert ("SET GLOBAL server_id = 44;" in (shell.run_dir / "init.sql").read_text()) == bool(kept)


def test_the_joiner_listens_on_ipv4(shell: Shell) -> None:
    """socat 1.8.0.0 defaults to IPv6, which some kernels lack."""
    shell.run("galera_library() { :; }; write_server_config", config_dir=str(shell.run_dir))
    section = (shell.run_dir / "my.cnf").read_text().rpartition("[sst]")[2]
    (options,) = (line.split(",") for line in section.splitlines() if line.startswith("sockopt="))
    assert "pf=ip4" in options


def test_an_sst_clears_the_data_and_nothing_else(shell: Shell) -> None:
    """Checks the pattern as find reads it. lost+found is root's, so clearing it would fail every SST."""
    data = {"ibdata1", "mysql", "storm"}
    kept = {"lost+found", "galera.cache", "grastate.dat", "a.err", ".sst", "sst-xb-tmpdir"}
    for name in data | kept:
        (shell.data / name).mkdir()
    shell.run(
        "galera_library() { printf /lib/galera.so; }; write_server_config", config_dir=str(shell.run_dir)
    )
    config = (shell.run_dir / "my.cnf").read_text()
    pattern = next(line for line in config.splitlines() if line.startswith("cpat=")).partition("=")[2]
    cleared = shell.run(f'find "$data_dir" -mindepth 1 -prune -regex {pattern} -o -printf "%f\n"')
    assert set(cleared.split()) == data


def test_passwords_are_quoted_for_sql_and_for_clients(shell: Shell) -> None:
    secrets = shell.peers.root / "secrets"
    (secrets / "galera_root_password").write_text("a'b\\c\"d\n")
    (secrets / "galera_monitor_password").write_text("m\n")
    sql = shell.run("account_statements")
    assert "PASSWORD('a''b\\\\c\"d')" in sql
    assert all(line.endswith(";") for line in sql.splitlines()), "--bootstrap reads one statement a line"
    shell.run('client_config "$run_dir/c.cnf" root "$secrets_dir/galera_root_password"')
    assert 'password="a\'b\\\\c\\"d"' in (shell.run_dir / "c.cnf").read_text()


def test_all_descendants_of_a_process_are_found(shell: Shell) -> None:
    script = """
(sleep 30 & (sleep 30 & echo $! >"$run_dir/last"; wait) & wait) & first=$!
sleep 30 & other=$!
until [[ -s $run_dir/last ]]; do sleep 0.05; done
found=$(with_descendants <<<"$first")
for pid in "$first" "$(cat "$run_dir/last")"; do grep -qx "$pid" <<<"$found" || echo "not found"; done
! grep -qx -e "$other" -e "$$" <<<"$found" || echo "too much"
wc -l <<<"$found"
kill -KILL $found $other
wait 2>/dev/null
"""
    assert shell.run(f"{{ {script} }} 2>/dev/null") == "4"


@pytest.mark.parametrize(
    ("version", "synced", "filler", "added"),
    [(2, 0, b"\0", "offset: 1280\n"), (2, 0, b"x", ""), (2, 1, b"\0", ""), (3, 0, b"\0", "")],
    ids=["crashed", "wrapped", "shut down", "another format"],
)
def test_the_offset_of_a_gcache(shell, tmp_path, version, synced, filler, added) -> None:
    def cache(more: str) -> bytes:
        preamble = f"Version: {version}\nGID: {'a' * 36}\nsynced: {synced}\n{more}\n"
        return preamble.encode().ljust(1280, b"\0") + b"write sets".ljust(16 << 20, filler)

    file = tmp_path / "galera.cache"
    file.write_bytes(cache(""))
    shell.run("shorten_gcache_scan; shorten_gcache_scan", data_dir=str(tmp_path), action="join")
    assert file.read_bytes() == cache(added)


@pytest.mark.parametrize(
    ("action", "synced", "used_mib", "stays"),
    [("join", 0, 257, False), ("join", 0, 255, True), ("join", 1, 257, True), ("bootstrap", 0, 257, True)],
)
def test_only_a_crashed_joiner_deletes_its_gcache(shell, tmp_path, action, synced, used_mib, stays) -> None:
    with (path := tmp_path / "galera.cache").open("wb") as file:
        file.write(f"Version: 2\nGID: {'a' * 36}\nsynced: {synced}\n\n".encode())
        file.seek((used_mib << 20) - 1)
        file.write(b"x")
        file.truncate(512 << 20)
    shell.run("shorten_gcache_scan", data_dir=str(tmp_path), action=action)
    assert path.exists() == stays
