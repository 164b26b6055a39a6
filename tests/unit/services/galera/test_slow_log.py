"""The rotation of the slow log, with a fake server."""

from tests.unit.services.galera.shell import Shell


def test_a_server_that_missed_the_flush_is_asked_until_it_has_reopened_the_log(shell: Shell) -> None:
    """Otherwise it would write to the rotated file for ever."""
    done = shell.run(
        """
        slow_log_limit=3; echo large >"$data_dir/own.log"; : >"$run_dir/was_primary"
        pause() { ((++turns <= 6)); }
        as_supervisor() { printf '1\\town.log\\n'; }
        reopen_slow_log() { echo "$1" >>"$run_dir/asked"; ((turns == 3)); }
        turns=0; slow_log_loop; cat "$keep_dir/slow-log.1" "$run_dir/asked"
        """
    )
    output, *rest = done.splitlines()
    assert "Cannot reopen the slow log" in output
    assert rest == ["large", "mysql", "root", "mysql", "root", "mysql"]
