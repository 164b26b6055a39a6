"""Text on its way to and from the image's programs."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from galera_swarm.services.agent_common.quoting import identifier
from galera_swarm.services.backup.backup_agent.options import buffer_pool_mb, option_file
from galera_swarm.services.backup.backup_agent.sql import split
from galera_swarm.services.backup.backup_agent.tables import damage


@pytest.mark.parametrize(
    "option",
    [
        *("--replicate-ignore-db=shop", "--loose_replicate_wild_do_table=a.%", "--east.replicate_do_db=a"),
        *("--slave-skip-errors=all", "--slave_exec_mode=IDEMPOTENT", "--slave_run_triggers_for_rbr=YES"),
        *("--max_statement_time=1", "--read-only", "--skip-grant-tables", "--init-file=/x", "--log-bin"),
        *(
            "--innodb_buffer_pool_size=64G",
            "--innodb-log-group-home-dir=/var/lib/mysql/redo",
            "--wsrep_on=ON",
        ),
        *("--secure-timestamp=YES", "--max_allowed_packet=1M", "the second line of a value"),
    ],
)
def test_an_option_that_could_change_a_replay_is_dropped(option: str) -> None:
    assert option_file([option], {}) == "[mysqld]\n"


def test_options_about_the_data_stay_and_ours_come_last() -> None:
    members = [
        "--innodb_page_size=32k",
        "--lower_case_table_names=1",
        "--innodb-encrypt-log",
        '--plugin_load_add=a"#\\b',
    ]
    assert option_file(members, {"user": "mysql"}).splitlines()[1:] == [
        *('innodb_page_size="32k"', 'lower_case_table_names="1"', "innodb-encrypt-log"),
        *('plugin_load_add="a\\"#\\\\b"', 'user="mysql"'),
    ]


def test_the_buffer_pool_follows_the_containers_memory() -> None:
    assert [buffer_pool_mb(memory) for memory in (256, 512, 8192)] == [32, 128, 5248]


@given(st.lists(st.text(st.sampled_from(";`'\"\\#/*-\n a")), max_size=3), st.sampled_from(["", ";", ";\n"]))
def test_no_name_ends_a_statement(names: list[str], ending: str) -> None:
    statements = [f"DROP DATABASE {identifier(name)}" for name in names]
    assert split("; ".join(statements) + ending) == statements


def test_damage_is_what_is_wrong_with_a_table() -> None:
    checked = [
        ["a.good", "check", "status", "OK"],
        ["a.sequence", "check", "note", "The storage engine for the table doesn't support check"],
        ["a.bad", "check", "Warning", "InnoDB: Index 'i' contains 1 entries, should be 2."],
        ["a.bad", "check", "error", "Corrupt"],
        ["a.gone", "check", "status", "Operation failed"],
    ]
    assert damage(checked) == ["a.bad: Corrupt", "a.gone: Operation failed"]
