"""Finding the line of an option file that a server rejects, and the errors in the server's log."""

from collections.abc import Sequence

import pytest

from galera_swarm.services.supervisor.trial import Trial, extract_errors

STAMP = "2026-12-18 17:51:35 0"


class FakeTrial(Trial):
    """Its server starts with a prefix of the user's file.

    faults: for each, the line that causes it, the line that cures it, and its message.
    """

    def __init__(self, lines: int, faults: Sequence[str]) -> None:
        super().__init__(flavor=None, lines=[b"\n"] * lines, data_options=())
        self.faults = [fault.split("|") for fault in faults]

    def _starts(self, count: int, *, with_galera: bool) -> bool:
        self.errors = [error for comes, goes, error in self.faults if int(comes) <= count < int(goes)][:1]
        return not self.errors


@pytest.mark.parametrize(
    ("lines", "faults", "refused"),
    [
        (1, ["0|999|the server does not start at all"], 0),
        (1, ["1|999|unknown variable 'a=1'"], 1),
        (2, ["2|999|unknown variable 'a=1'"], 2),
        (9, ["2|999|unknown variable 'a=1'"], 2),
        (9, ["5|999|unknown variable 'a=1'"], 5),
        (9, ["9|999|unknown variable 'a=1'"], 9),
        (500, ["377|999|Illegal or unknown default time zone 'Mars/Crater'"], 377),
        # Of two similar faults, the first is reported, with its own message.
        (9, ["3|999|unknown variable 'a=1'", "7|999|unknown variable 'b=2'"], 3),
        # A certificate whose key comes in a later line is no fault of the whole file.
        (9, ["3|4|no key", "8|999|unknown variable 'a=1'"], 8),
        (9, ["7|8|no key", "2|999|unknown variable 'a=1'"], 2),
    ],
)
def test_the_offending_line(lines: int, faults: list[str], refused: int) -> None:
    trial = FakeTrial(lines, faults)
    assert trial.verdict() == f"refused {refused}"
    assert trial.errors == [fault.split("|")[2] for fault in faults if fault.startswith(f"{refused}|")]


@pytest.mark.parametrize(
    ("log", "words"),
    [
        (
            [
                f"{STAMP} [Note] InnoDB: 128 rollback segments are active.",
                f"{STAMP} [ERROR] Fatal error: Illegal or unknown default time zone 'Europe/Berlin'",
                f"{STAMP} [ERROR] Aborting",
                f"{STAMP} [ERROR] WSREP: Exception: State wait was interrupted",
            ],
            ["Fatal error: Illegal or unknown default time zone 'Europe/Berlin'"],
        ),
        (
            [
                f"{STAMP} [ERROR] /usr/sbin/mariadbd: unknown variable 'no_such_option=1'",
                f"{STAMP} [ERROR] Aborting",
            ],
            ["unknown variable 'no_such_option=1'"],
        ),
        (
            [
                f"{STAMP} [ERROR] InnoDB: Invalid page size=7168.",
                f"{STAMP} [ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.",
                f"{STAMP} [ERROR] Unknown/unsupported storage engine: InnoDB",
                f"{STAMP} [ERROR] Aborting",
            ],
            ["InnoDB: Invalid page size=7168."],
        ),
        # A fatal condition that the server does not log as an error.
        (
            [
                f"{STAMP} [Note] Starting MariaDB 10.11.19",
                "/usr/sbin/mariadbd: Character set 'utf9' is not a compiled character set",
                f"{STAMP} [ERROR] Aborting",
            ],
            ["Character set 'utf9' is not a compiled character set"],
        ),
        (
            [f"{STAMP} [Warning] Failed to normalize the argument for --secure-file-priv."],
            ["Failed to normalize the argument for --secure-file-priv."],
        ),
        # MySQL adds a code and a subsystem.
        (
            [
                "2024-03-28T01:03:00.697760Z 0 [ERROR] [MY-000067] [Server] unknown variable 'a=1'.",
                "2024-03-28T01:03:00.698000Z 0 [ERROR] [MY-010119] [Server] Aborting",
            ],
            ["unknown variable 'a=1'."],
        ),
    ],
)
def test_the_errors_of_a_log(log: list[str], words: list[str]) -> None:
    assert extract_errors("\n".join(log), has_failed=True) == words


def test_of_a_server_that_starts_only_errors_are_reported() -> None:
    warning, note = f"{STAMP} [Warning] a\n", f"{STAMP} [Note] b\n"
    error = "Could not use /x/slow.log for logging (error 2)."
    assert extract_errors(f"{warning}{STAMP} [ERROR] {error}\n{note}", has_failed=False) == [error]
    assert extract_errors(warning + note, has_failed=False) == []


@pytest.mark.parametrize(
    ("output", "is_none"),
    [
        ("did not start within 180 s", True),
        ("InnoDB: preallocating 4398046511104 bytes for file ./ib_logfile101 failed with error 28", True),
        ("Can't create file './x' (Errcode: 28 \"No space left on device\")", True),
        ("InnoDB: Cannot allocate memory for the buffer pool", True),
        ("File '/var/log/mysql/x.index' not found (Errcode: 2 \"No such file or directory\")", False),
        ("unknown variable 'error=28'", False),
    ],
)
def test_a_full_disk_or_a_timeout_is_no_rejection(output: str, is_none: bool) -> None:
    assert FakeTrial(1, [f"1|999|{output}"]).verdict() == ("failed" if is_none else "refused 1")
