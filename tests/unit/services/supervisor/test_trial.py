"""Finding the line of an option file that a server rejects, and the errors in the server's log."""

import subprocess

import pytest

from tests.unit.services.galera.shell import Shell

STAMP = "2026-12-18 17:51:35 0"

# A fake server that starts with a prefix of the user's file. Each fault has the line that causes it, the line
# that cures it, and its message.
SERVER = """
server_starts_with() {
    local comes goes error
    while IFS='|' read -r comes goes error; do
        (($1 < comes || $1 >= goes)) || { echo "$error" >"$run_dir/errors" && return 1; }
    done <"$run_dir/faults"
}
"""


def output_of(shell: Shell, script: str, *log: str) -> list[str]:
    """Return the output of a script that has the functions of `trial`, with a log on its stdin."""
    done = subprocess.run(
        ["bash", "-c", f'. "$program_dir/trial"; {script}'],
        input="".join(f"{line}\n" for line in log),
        capture_output=True,
        text=True,
        env=shell.environment(),
        timeout=30,
        check=False,
    )
    assert not done.stderr, done.stderr
    return done.stdout.splitlines()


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
def test_the_offending_line(shell: Shell, lines: int, faults: list[str], refused: int) -> None:
    (shell.run_dir / "faults").write_text("".join(f"{fault}\n" for fault in faults))
    script = f"{SERVER} server_starts_with {lines} || kind=$(kind_of_error); first_refused_line {lines}"
    assert output_of(shell, script) == [str(refused)]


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
def test_the_errors_of_a_log(shell: Shell, log: list[str], words: list[str]) -> None:
    assert output_of(shell, "extract_errors 1", *log) == words


def test_of_a_server_that_starts_only_errors_are_reported(shell: Shell) -> None:
    warning, note = f"{STAMP} [Warning] a", f"{STAMP} [Note] b"
    error = "Could not use /x/slow.log for logging (error 2)."
    assert output_of(shell, "extract_errors 0", warning, f"{STAMP} [ERROR] {error}", note) == [error]
    assert output_of(shell, "extract_errors 0", warning, note) == []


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
def test_a_full_disk_or_a_timeout_is_no_rejection(shell: Shell, output: str, is_none: bool) -> None:
    assert output_of(shell, 'grep -cE "$inconclusive_errors" || :', output) == [str(int(is_none))]
