"""The server's configuration, and the SQL of the accounts."""

import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from galera_swarm.services.agent_common.client_options import login_options
from galera_swarm.services.supervisor.flavors.options import write_options
from galera_swarm.services.supervisor.settings import read_settings
from galera_swarm.settings import my_cnf, sizing
from galera_swarm.settings.model import StackConfig
from tests.e2e.docker_keys import REACHING
from tests.unit.services.supervisor.flavors.fake_image import PERCONA, FakeImage


@pytest.fixture
def image(tmp_path, monkeypatch) -> FakeImage:
    image = FakeImage(tmp_path, monkeypatch)
    (image.paths.config / "conf.d").mkdir()
    return image


def written(image: FakeImage, **settings: object) -> list[str]:
    write_options(image.flavor(**settings))
    return image.paths.options.read_text().splitlines()


def around_users(image: FakeImage, lines: list[str]) -> tuple[set[str], set[str]]:
    """Return the lines before and after the user's files."""
    users = lines.index(f"!includedir {image.paths.config}/conf.d/")
    return set(lines[:users]), set(lines[users:])


def test_our_options_come_last(image: FakeImage) -> None:
    lines = written(image, sizes={"BUFFER_POOL_MB": "64", "MAX_CONNECTIONS": "9"})
    free, owned = around_users(image, lines)
    assert {"innodb_buffer_pool_size=64M", "max_connections=9"} <= free - owned
    assert {"wsrep_on=ON", "wsrep_cluster_name=test", "binlog_format=ROW", "wsrep_sst_auth=mysql:"} <= owned
    assert "wsrep_cluster_address" not in "\n".join(lines), "who is in the cluster is no configuration"
    assert image.paths.options.stat().st_mode & 0o077 == 0


def test_our_options_for_percona_come_last(image: FakeImage) -> None:
    free, owned = around_users(image, written(image, flavor=PERCONA))
    defaults = {"wsrep_applier_threads=4", "pxc_strict_mode=ENFORCING", "innodb_flush_log_at_trx_commit=1"}
    assert defaults <= free - owned
    assert {
        *(f"wsrep_provider={image.library}", "wsrep_sst_method=xtrabackup-v2", "binlog_format=ROW"),
        *("pxc_encrypt_cluster_traffic=OFF", "pxc_maint_transition_period=0", "log_error_verbosity=3"),
    } <= owned


def test_percona_gets_no_option_of_mariadb(image: FakeImage) -> None:
    """mysqld exits at the start when it meets an option that it does not know."""
    names = {line.partition("=")[0] for line in written(image, flavor=PERCONA)}
    assert not names & {
        *("wsrep_on", "wsrep_sst_auth", "wsrep_slave_threads", "ignore_db_dirs"),
        *("aria_pagecache_buffer_size", "[client-server]", "[mariadbd]"),
    }


def test_each_key_for_the_server_sets_an_option(image: FakeImage) -> None:
    """Each key's test value differs from the default. A user's option is never overridden silently."""
    tried = sizing.environment(StackConfig.model_validate({"database": REACHING["database"]}))

    def written_with(variables: Mapping[str, str]) -> list[str]:
        return written(image, **vars(read_settings(variables)))

    whole = written_with(tried)
    _, owned = around_users(image, whole)
    for name, value in tried.items():
        without = written_with({**tried, name: "7"})
        found = [line for line in whole if line not in without and value in line]
        assert found, f"{name}={value} changes nothing"
        for line in owned.intersection(found):
            assert my_cnf.owned(line.partition("=")[0]), line


@pytest.mark.parametrize(
    ("option", "there", "is_kept"),
    [
        ("log_bin={root}/var/log/mysql/mariadb-bin", "nothing", True),
        ("log-bin-index={root}/var/log/mysql/mariadb-bin.index", "nothing", True),
        ("log_bin={root}/var/log/mysql/mariadb-bin", "an empty directory", True),
        ("log_bin={root}/tmp/bin", "a sticky directory", False),
        ("general_log_file={root}/log/all.log", "another file", False),
        ("log_bin={root}/data/binlogs/bin", "nothing", False),
        ("log_bin=mariadb-bin", "nothing", False),
        ("tmpdir={root}/nowhere/x", "nothing", False),
    ],
)
def test_logs_outside_the_volume_are_kept_in_it(image, option, there, is_kept) -> None:
    given = option.format(root=image.root)
    image.program("my_print_defaults", f"echo '--{given}'")
    directory = Path(given.partition("=")[2]).parent
    if there != "nothing":
        directory.mkdir(0o1777 if there == "a sticky directory" else 0o755, parents=True)
    if there == "another file":
        (directory / "other").touch()
    for _ in range(2):
        written(image)
    keep = image.paths.data / ".galera-swarm"
    assert (directory.is_symlink(), (keep / "logs").exists()) == (is_kept, is_kept)
    if is_kept:
        (directory / "written").touch()
        assert list(keep.rglob("written"))


def test_the_joiner_listens_on_ipv4(image: FakeImage) -> None:
    """socat 1.8.0.0 defaults to IPv6, which some kernels lack."""
    section = "\n".join(written(image)).rpartition("[sst]")[2]
    (options,) = (line.split(",") for line in section.splitlines() if line.startswith("sockopt="))
    assert "pf=ip4" in options


@pytest.mark.parametrize("flavor", ["mariadb", PERCONA])
def test_an_sst_clears_the_data_and_nothing_else(image: FakeImage, flavor: str) -> None:
    """Checks the pattern as find reads it. lost+found is root's, so clearing it would fail every SST."""
    data = {"ibdata1", "mysql", "storm", "mysql.ibd", "undo_001", "#innodb_redo", "auto.cnf"}
    kept = {"lost+found", "galera.cache", "grastate.dat", "a.err", ".sst", "sst-xb-tmpdir", "server-key.pem"}
    for name in data | kept:
        (image.paths.data / name).mkdir()
    (pattern,) = (line[6:-1] for line in written(image, flavor=flavor) if line.startswith("cpat='"))
    find = ["find", image.paths.data, "-mindepth", "1", "-prune", "-regex", pattern, "-o", "-printf", "%f\n"]
    assert set(subprocess.check_output(find, text=True).split()) == data


def test_an_image_without_a_galera_library_is_refused(image: FakeImage) -> None:
    image.library.unlink()
    with pytest.raises(FileNotFoundError, match="no Galera library"):
        written(image)


def test_passwords_are_quoted_for_sql_and_for_clients(image: FakeImage) -> None:
    password = "a'b\\c\"d{}"
    (image.paths.secrets / "galera_root_password").write_text(f"{password}\n")
    sql = image.flavor().account_statements()
    assert "PASSWORD('a''b\\\\c\"d{}')" in sql
    assert all(line.endswith(";") for line in sql.splitlines()), "--bootstrap reads one statement a line"
    assert 'password="a\'b\\\\c\\"d{}"' in login_options("root", password)


def test_a_recovery_generates_no_key_and_a_start_keeps_its_tls(image: FakeImage) -> None:
    image.program("mariadbd", "")
    flavor = image.flavor()
    assert "--skip-ssl" in flavor.recovery_command()
    assert "--skip-ssl" not in flavor.server_command(*flavor.start_options("", continues_history=False))
