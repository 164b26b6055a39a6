"""Tests how a member reports a server that was killed while memory was short."""

import pytest

from tests.unit.services.galera.shell import Shell


@pytest.mark.parametrize(
    ("status", "short", "is_reported"), [(137, "yes", True), (137, "", False), (0, "yes", False)]
)
def test_a_kill_during_a_shortage_is_reported(
    shell: Shell, status: int, short: str, is_reported: bool
) -> None:
    (shell.run_dir / "memory_short").write_text(short)
    assert ("[v1 memory-killed]" in shell.run(f"server_status={status}; record_memory_kill")) == is_reported
    assert (shell.run_dir / "step_down").exists() == is_reported
