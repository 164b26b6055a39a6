"""Tests which member reports the tables that may differ to `status`."""

import subprocess

import pytest

from tests.unit.services.galera.shell import Shell
from tests.unit.services.galera.tables import SERVICE
from tests.unit.services.galera.views import FIRST, SECOND


@pytest.mark.parametrize(
    ("member", "status", "is_reported"),
    [("m3", "synced yes u", True), ("m1", "synced yes u", False), ("m3", "synced no u", False)],
)
def test_the_oldest_member_of_a_primary_component_reports(
    shell: Shell, member: str, status: str, is_reported: bool
) -> None:
    for name, text in {"phase": "joining", "status": status, "was_primary": "yes"}.items():
        (shell.run_dir / name).write_text(f"{text}\n")
    (shell.run_dir / "view_now").write_text(f"uuid-of-history {SECOND},{FIRST}\n")
    shell.peers.program("mariadb", "printf 'engine\\t1\\ta.b\\tAria\\n'")
    done = subprocess.run(
        ["bash", str(SERVICE / "tables")],
        capture_output=True,
        text=True,
        env=shell.environment() | {"GALERA_MEMBER": member},
        timeout=30,
        check=False,
    )
    assert done.stdout == ("engine\t1\ta.b\tAria\n" if is_reported else "")
    assert not list(shell.run_dir.glob("login.*")), "no password is left behind"
