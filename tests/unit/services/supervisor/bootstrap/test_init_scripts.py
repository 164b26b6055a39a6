"""Tests how init scripts are found, read and run."""

import gzip
import lzma
import re
import shutil
from compression import zstd
from pathlib import Path

import pytest

from galera_swarm import services
from galera_swarm.services.supervisor.bootstrap import dump_files
from galera_swarm.services.supervisor.bootstrap.init_scripts import InitScripts
from galera_swarm.services.supervisor.flavors.errors import SetupError
from tests.unit.services.supervisor.flavors.fake_image import FakeImage

FAKE_SERVER = """
case " $* " in *' --bootstrap '*) exec cat >/dev/null ;; esac
trap 'exit 0' TERM
touch "$RUN/running"
while [ -d /proc/$PPID ]; do sleep 0.02; done
"""
FAKE_CLIENT = '[ -e "$RUN/running" ] && cat >>"$RUN/sql"'


@pytest.fixture
def image(tmp_path, monkeypatch) -> FakeImage:
    image = FakeImage(tmp_path, monkeypatch)
    image.program("mariadbd", FAKE_SERVER)
    image.program("mariadb", FAKE_CLIENT)
    shutil.copy(Path(services.__path__[0], "galera/stock.sh"), image.paths.program)
    return image


def run(image: FakeImage, scripts: dict[str, bytes]) -> None:
    member = image.member()
    (image.paths.run / "running").unlink(missing_ok=True)
    for directory in ("birth/initdb.d", "newborn.tmp"):
        (member.keep / directory).mkdir(parents=True, exist_ok=True)
    for name, text in scripts.items():
        (member.keep / "birth/initdb.d" / name).write_bytes(text)
    InitScripts(member.flavor, member.volume, member.keep / "newborn.tmp").run()


def test_scripts_run_in_name_order_and_the_images_last(image: FakeImage, capfd) -> None:
    (image.paths.init_scripts / "0.sql").touch()
    for _ in range(2):  # The second try finds the links of the first.
        run(image, dict.fromkeys(("b 1.SQL", "a.sh", "B.sql", "10.sql", "9.sql"), b""))
        names = re.findall("running the init script (.*)", capfd.readouterr().out)
        assert names == ["10.sql", "9.sql", "B.sql", "a.sh", "b 1.SQL", "0.sql"]
    linked = (image.paths.init_scripts / "a.sh").resolve()
    assert linked.match("birth/initdb.d/a.sh"), "scripts name each other by the image's directory"


@pytest.mark.parametrize(
    ("program", "pack"),
    [("cat", bytes), ("gzip", gzip.compress), ("xz", lzma.compress), ("zstd", zstd.compress)],
)
def test_compression_is_detected_by_content(image: FakeImage, program: str, pack) -> None:
    if not shutil.which(program):
        pytest.skip(f"the members' images have {program}, but this machine does not")
    run(image, {"dump.sql": pack(b"SELECT 1;\n")})
    assert "SELECT 1;\n" in image.written("sql")


def test_a_file_that_cannot_be_decompressed_fails(image: FakeImage) -> None:
    with pytest.raises(SetupError, match=r"(?s)the init script dump\.sql\.gz failed: .*unexpected end"):
        run(image, {"dump.sql.gz": gzip.compress(b"SELECT 1;\n")[:-4]})


def test_a_shell_script_has_the_password_only_in_a_variable(image: FakeImage) -> None:
    run(image, {"a.sh": b'{ echo "$MYSQL_ROOT_PASSWORD"; cat; env; } >"$RUN/seen"'})
    password, _, stdin_and_environment = image.written("seen").partition("\n")
    assert password == "p'q"
    assert password not in stdin_and_environment


@pytest.mark.parametrize("name", ["shop", "shop$1"])
@pytest.mark.parametrize(
    ("text", "creates"),
    [
        ("CREATE DATABASE /*!32312 IF NOT EXISTS*/ `shop` /*!40100 DEFAULT CHARACTER SET latin1 */;", True),
        ("create schema shop;", True),
        ("DROP DATABASE shop; CREATE DATABASE shop;", True),
        ("mysql -e 'CREATE DATABASE shop'", True),
        ("CREATE DATABASE shop_test;", False),
        ("CREATE DATABASE `old shop2`;", False),
        ("-- CREATE DATABASE shop;", False),
        ("USE shop;", False),
    ],
)
def test_the_database_is_not_created_if_a_script_creates_it(tmp_path, name, text, creates) -> None:
    (script := tmp_path / "1.sql").write_text(text.replace("shop", name))
    assert dump_files.creates_database(script, name) == creates
