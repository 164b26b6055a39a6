"""A configuration validated in the real image: a rejected option is reported by line, and nothing is left."""

import re
import subprocess
import threading
from typing import Any

import pytest

from components.galera.trial import trial_scripts
from galera_swarm.settings.model.backup import Backup
from providers.galera.running_members import member_run
from providers.galera.trial import LABEL, NotTriedError, Verdict, tried_on
from providers.ssh import Completed, Session
from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import IMAGE, Members, docker, eventually

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(600), pytest.mark.usefixtures("database_image")]


class Here(Session):
    """This machine, in the place of a server behind SSH."""

    def __init__(self) -> None:
        self.name = "here"
        self.running: subprocess.Popen[str] | None = None

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        pipe = subprocess.PIPE
        with subprocess.Popen(
            ["sh", "-c", command], stdin=pipe, stdout=pipe, stderr=pipe, text=True
        ) as self.running:
            streams = (self.running.stdin, self.running.stdout, self.running.stderr)
            to, out, errors = (stream for stream in streams if stream is not None)
            to.write(stdin or "")
            to.flush()
            output = out.read()
            status = self.running.wait(timeout_seconds)
            return Completed(exit_status=status, stdout=output, stderr=errors.read())


def props(*lines: str, **settings: str) -> dict[str, Any]:
    build_image(Backup().agent_image)
    return {
        "image": IMAGE,
        "scripts": trial_scripts(),
        "python_image": Backup().agent_image,
        "my_cnf": "".join(f"{line}\n" for line in lines),
        "settings": {
            "GALERA_CLUSTER_NAME": "t",
            "GALERA_MEMBER": "t",
            "GALERA_BUFFER_POOL_MB": "32",
            **settings,
        },
    }


def tried(*lines: str, member: str = "nobody", **settings: str) -> Verdict:
    return tried_on(Here(), {"member": member}, props(*lines, **settings))


def trials() -> str:
    return docker("ps", "-aq", "--filter", f"label={LABEL}")


def test_lines_that_a_server_takes() -> None:
    verdict = tried(
        "[mysqld]",
        "max_allowed_packet = 64M",
        "innodb_page_size = 8k",
        "log_bin",
        "expire_logs_days = 10",
        "enforce_storage_engine = InnoDB",
        "lower_case_table_names = 1",
    )
    assert (verdict.line, verdict.words) == (None, "")
    assert verdict.release.line == (10, 11)
    assert re.match(r"(26\.)?4\.\d+", verdict.release.galera)


@pytest.mark.parametrize(
    ("lines", "line", "words"),
    [
        (["[mysqld]", "default_time_zone = 'Mars/Crater'", "log_bin"], 2, "unknown default time zone"),
        (["[mysqld]", "memlock"], 2, "Memory locking is not supported"),
        (
            ["[mysqld]", "innodb_page_size = 8k", "tmp_table_size = 1M", "[mariadb]", "sync_frm_ = 1"],
            5,
            "unknown variable 'sync_frm_=1'",
        ),
    ],
)
def test_the_line_that_a_server_refuses(lines: list[str], line: int, words: str) -> None:
    """Rejected for its value, only in a cluster, and by name after an option that the data is created
    with."""
    verdict = tried(*lines)
    assert verdict.line == line
    assert words in verdict.words


def test_what_the_data_of_running_members_refuses(members: Members) -> None:
    """New data would take both lines."""
    members.start(1, permit="permit-1")
    members.synced(1)
    run = member_run(Here(), {"member": members.name(1), "volume": members.name(1)})
    release = run.release
    assert release
    assert (release.line, release.is_mariadb, run.lacks, run.image) == ((10, 11), True, "", IMAGE)
    assert (run.oldest, run.versioned) == ("galera-1", "")
    members.sql(1, "CREATE DATABASE shop")
    members.sql(1, "CREATE TABLE shop.prices (i INT PRIMARY KEY) WITH SYSTEM VERSIONING")
    run = member_run(Here(), {"member": members.name(1), "volume": members.name(1)})
    assert run.versioned == "shop.prices"
    page = tried("[mysqld]", "innodb_page_size = 8k", member=members.name(1))
    names = tried("[mysqld]", "lower_case_table_names = 1", member=members.name(1))
    assert (page.line, names.line) == (2, 2)
    assert "the innodb_page_size start-up parameter is 8192" in page.words
    assert "cannot be changed: it is 0" in names.words


def test_a_validation_ends_with_its_caller() -> None:
    here = Here()
    asked = threading.Thread(target=_asked_in_vain, args=(here,))
    asked.start()
    eventually("a trial beside its Python", lambda: len(trials().split()) == 2)
    volumes = set(
        docker("inspect", "--format", "{{range .Mounts}}{{.Name}} {{end}}", *trials().split()).split()
    )
    assert len(volumes & set(docker("volume", "ls", "-q").split())) == 2
    assert here.running
    assert here.running.stdin
    here.running.stdin.close()  # as at the end of an SSH session
    asked.join()
    eventually("no trial", lambda: not trials(), seconds=60)
    assert volumes.isdisjoint(docker("volume", "ls", "-q").split())


def _asked_in_vain(here: Here) -> None:
    with pytest.raises(NotTriedError):
        tried_on(here, {"member": "nobody"}, props("[mysqld]"))


def test_a_full_disk_is_no_rejection() -> None:
    with pytest.raises(NotTriedError, match="exceeds available storage"):
        tried("[mysqld]", GALERA_GCACHE_MB="90000000")
