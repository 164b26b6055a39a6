"""Under our wrapper, the image's SST script reads the same options with fewer processes."""

from pathlib import Path

import pytest

from tests.e2e.cloud import build_image
from tests.e2e.galera_service.members import docker
from tests.member_scripts import program_dir

pytestmark = pytest.mark.e2e

MY_CNF = """\
[mariadbd]
innodb_buffer_pool_size = 32M
loose_tmpdir = /var/tmp
[sst]
compressor = "zstd -1"
progress =
[sst-tls]
encrypt = 3
[mariabackup]
use_memory = 1G
[client]
rlimit = 1M
[other]
name = value
"""
#: Repeats each lookup of the image's script. Its last line is the number of processes that they started.
FAKE_SCRIPT = r"""#!/bin/bash
set -ue
. /usr/bin/wsrep_sst_common
bkgroups='sst|xtrabackup|mariabackup' encgroups='--mysqld|sst|xtrabackup|mariabackup'
first=$(echo $BASHPID)
eval "$(grep -oE 'parse_cnf [^ ]+ [^ )]+' /usr/bin/wsrep_sst_mariabackup | sed 's/$/ unset/')"
parse_cnf 'sst|other' name
echo $(($(echo $BASHPID) - first))
"""


@pytest.mark.parametrize("image", ["mariadb:10.11", "mariadb:11.8"])
def test_unset_options_are_not_looked_up(image: str, tmp_path: Path) -> None:
    build_image(image)
    (tmp_path / "my.cnf").write_text(MY_CNF)
    (tmp_path / "wsrep_sst_mariabackup").write_text(FAKE_SCRIPT)
    (tmp_path / "wsrep_sst_mariabackup").chmod(0o755)

    def run(script: str) -> list[str]:
        return docker(
            *("run", "--rm", "--network=none", f"--volume={tmp_path}:/usr/local/sbin:ro"),
            *(f"--volume={program_dir()}:/opt/galera-swarm:ro", f"--entrypoint={script}", image),
            *("--role", "joiner", "--address", "127.0.0.1", "--datadir", "/var/lib/mysql"),
            *("--defaults-file", "/usr/local/sbin/my.cnf", "--defaults-group-suffix", "-tls"),
        ).splitlines()

    *expected, many = run("wsrep_sst_mariabackup")
    *found, few = run("/opt/galera-swarm/wsrep_sst_galera_swarm")
    assert found == expected
    assert set(found) == {"32M", "/var/tmp", "zstd -1", "3", "1G", "value", "unset"}
    assert int(few) < int(many) / 3
