"""Puts a database's files into a member's volume, and classifies them."""

from tests.unit.services.galera.shell import Shell

NULL = "00000000-0000-0000-0000-000000000000"
FIND = 'find_state; printf "%s %s %s %s" "$data" "$uuid" "$seqno" "$safe"'


def grastate(uuid: str, seqno: int | str, safe: int = 0) -> str:
    head = "# GALERA saved state\nversion: 2.1\n"
    return f"{head}uuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: {safe}\n"


def with_data(shell: Shell, saved: str | None = None) -> None:
    (shell.data / "ibdata1").touch()
    (shell.data / "mysql").mkdir(exist_ok=True)
    if saved is not None:
        (shell.data / "grastate.dat").write_text(saved)
