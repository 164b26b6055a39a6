"""Finding Debian's mirrors in a machine's own apt configuration."""

import shutil
from pathlib import Path

import pytest

from galera_swarm.sandbox.nodes import apt
from galera_swarm.sandbox.nodes.apt import Source, config_for, debian_sources
from galera_swarm.sandbox.nodes.errors import HostError
from galera_swarm.sandbox.nodes.image_sources import BOOKWORM, TRIXIE

needs_apt = pytest.mark.skipif(shutil.which("apt-get") is None, reason="there is no apt to read its files")

OFFICIAL = """\
deb http://deb.debian.org/debian trixie main
deb http://deb.debian.org/debian trixie-updates main
deb http://deb.debian.org/debian-security trixie-security main
"""
STANZAS = """\
# Written by the installer.
Types: deb deb-src
URIs: http://ftp.de.debian.org/debian/
Suites: bookworm bookworm-updates
Components: main non-free-firmware
Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg

Types: deb
URIs: http://security.debian.org/debian-security
Suites: bookworm-security
# With the firmware.
Components: main non-free-firmware

Types: deb
URIs: http://ftp.de.debian.org/debian
Suites: bookworm-backports
Components: main
Enabled: no
"""
LINES = """\
#deb cdrom:[Debian GNU/Linux 12.5.0 _Bookworm_]/ bookworm main
# deb http://old.example.com/debian bookworm main
deb [arch=amd64 signed-by=/etc/ours.gpg] http://mirror.example.com/pub/debian/ bookworm main # ours
deb-src [signed-by=/etc/ours.gpg] http://mirror.example.com/pub/debian bookworm main
deb [arch=amd64] http://mirror.example.com/pub/debian bookworm-updates main
deb http://mirror.example.com/pub/security bookworm-security main
"""
SNAPSHOT = """\
deb [check-valid-until=no] http://old.example.com/debian/20260901T000000Z bookworm main
deb [check-valid-until=no] http://old.example.com/debian/20260901T000000Z/ bookworm-updates main
"""
OTHERS = """\
deb [arch=amd64] https://download.docker.example.com/linux/debian bookworm stable
deb https://mirror.example.com/mariadb/repo/11.8/debian bookworm main
deb https://dl.example.com/chrome/deb/ stable main
"""
NEXT_TO_IT = (
    "deb http://new.example.com/debian trixie main\ndeb http://new.example.com/debian trixie-updates main\n"
)

# Files below /etc/apt, and the sources for Debian 13 that follow.
FILES: list[tuple[str, dict[str, str], str]] = [
    (
        "stanzas",
        {"sources.list.d/debian.sources": STANZAS},
        "deb http://ftp.de.debian.org/debian trixie main\n"
        "deb http://ftp.de.debian.org/debian trixie-updates main\n"
        "deb http://security.debian.org/debian-security trixie-security main\n",
    ),
    (
        "lines",
        {"sources.list": LINES},
        "deb http://mirror.example.com/pub/debian trixie main\n"
        "deb http://mirror.example.com/pub/debian trixie-updates main\n"
        "deb http://mirror.example.com/pub/security trixie-security main\n",
    ),
    (
        "a snapshot",
        {"sources.list": SNAPSHOT},
        "deb [check-valid-until=no] http://old.example.com/debian/20260901T000000Z trixie main\n"
        "deb [check-valid-until=no] http://old.example.com/debian/20260901T000000Z trixie-updates main\n",
    ),
    (
        "archives of others beside it",
        {"sources.list.d/a.list": OTHERS, "sources.list.d/debian.sources": STANZAS},
        "deb http://ftp.de.debian.org/debian trixie main\n"
        "deb http://ftp.de.debian.org/debian trixie-updates main\n"
        "deb http://security.debian.org/debian-security trixie-security main\n",
    ),
    (
        "a mirror of its own for that release",
        {"sources.list": LINES + NEXT_TO_IT},
        "deb http://new.example.com/debian trixie main\n"
        "deb http://new.example.com/debian trixie-updates main\n"
        "deb http://mirror.example.com/pub/security trixie-security main\n",
    ),
    ("nothing", {}, OFFICIAL),
    ("archives of others only", {"sources.list": OTHERS}, OFFICIAL),
    (
        "Ubuntu",
        {"sources.list": "deb http://archive.ubuntu.com/ubuntu noble main\n"
         "deb http://archive.ubuntu.com/ubuntu noble-updates main\n"
         "deb http://security.ubuntu.com/ubuntu noble-security main\n"},
        OFFICIAL,
    ),
]  # fmt: skip


@pytest.fixture
def etc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return an /etc/apt of the test's own, which apt takes for the machine's."""
    for name in ("http_proxy", "https_proxy"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "sources.list.d").mkdir()
    (tmp_path / "apt.conf.d").mkdir()
    (tmp_path / "apt.conf").write_text(
        f'Dir::Etc "{tmp_path}"; Dir::Etc::main "none"; Dir::Etc::parts "apt.conf.d";'
        f' Dir::State::lists "{tmp_path}/lists"; Dir::State::status "/dev/null";\n'
    )
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    return tmp_path


@needs_apt
@pytest.mark.parametrize(("files", "expected"), [case[1:] for case in FILES], ids=[case[0] for case in FILES])
def test_another_release_comes_from_the_machines_own_mirrors(
    etc: Path, files: dict[str, str], expected: str
) -> None:
    for name, content in files.items():
        (etc / name).write_text(content)
    assert config_for(TRIXIE).lines == expected


@needs_apt
@pytest.mark.parametrize(
    ("mirror", "login"),
    [
        ("http://me:secret@mirror.example.com/debian", ""),
        ("https://mirror.example.com/debian", "machine mirror.example.com login me password secret\n"),
        (
            "http://mirror.example.com/debian",
            "machine http://mirror.example.com/debian\nlogin me password secret",
        ),
    ],
)
def test_no_image_carries_the_password_of_a_mirror(etc: Path, mirror: str, login: str) -> None:
    (etc / "auth.conf.d").mkdir()
    (etc / "auth.conf.d" / "mirror.conf").write_text(f"# ours\n{login}")
    (etc / "sources.list").write_text(f"deb {mirror} bookworm main\ndeb {mirror} bookworm-updates main\n")
    assert config_for(TRIXIE).lines == OFFICIAL


@needs_apt
def test_a_list_of_mirrors_stands_for_its_first(etc: Path) -> None:
    (etc / "mirrors").write_text(
        "# nearest\nhttps://near.example.com/debian priority:1\nhttps://far.example.com/\n"
    )
    (etc / "sources.list").write_text(
        "".join(f"deb mirror+file:{etc}/mirrors {suite} main\n" for suite in ("bookworm", "bookworm-updates"))
    )
    assert config_for(BOOKWORM).hosts == "near.example.com"


@needs_apt
def test_a_mirror_with_https_gets_the_machines_ca_certificates(etc: Path) -> None:
    (etc / "ours.pem").write_text("an authority")
    (etc / "apt.conf.d" / "ca").write_text(
        f'Acquire {{ https::CaInfo "{etc}/ours.pem"; Check-Valid-Until "false"; Languages "none"; }};'
    )
    (etc / "sources.list").write_text(LINES.replace("http://mirror", "https://mirror"))
    files = config_for(TRIXIE).files
    assert files["certificates.pem"] == b"an authority"
    settings = files["apt.conf.d/90machine"].decode().splitlines()
    assert 'Acquire::https::CaInfo "/etc/apt/certificates.pem";' in settings
    assert 'Acquire::Check-Valid-Until "false";' in settings
    assert not any("Languages" in line for line in settings)


PROXIES = [
    ('Acquire::http::Proxy "http://127.0.0.1:3142";', {}, "http://127.0.0.1:3142", "http://10.141.0.1:3142"),
    ('Acquire::http::Proxy "http://me:pw@cache:1";', {}, "http://me:pw@cache:1", "http://me:pw@cache:1"),
    ("", {"http_proxy": "http://localhost:8080"}, "http://localhost:8080", "http://10.141.0.1:8080"),
    ('Acquire::http::Proxy::deb.debian.org "DIRECT";', {"http_proxy": "http://x:1"}, None, None),
    ("", {}, None, None),
]  # fmt: skip


@needs_apt
@pytest.mark.parametrize(("setting", "environment", "here", "there"), PROXIES)
def test_builds_and_servers_use_the_machines_proxy(
    etc: Path,
    monkeypatch: pytest.MonkeyPatch,
    setting: str,
    environment: dict[str, str],
    here: str | None,
    there: str | None,
) -> None:
    (etc / "apt.conf.d" / "proxy").write_text(setting)
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    config = config_for(TRIXIE)
    assert config.proxies == ({"http_proxy": here} if here else {})
    assert here is None or here.encode() not in b"".join(config.files.values())
    assert apt.settings_on_server(TRIXIE) == (f'Acquire::http::Proxy "{there}";\n' if there else "")


@needs_apt
def test_unreadable_sources_are_an_error_rather_than_a_fallback(etc: Path) -> None:
    (etc / "sources.list").write_text("deb http://mirror.example.com/debian\n")
    with pytest.raises(HostError, match="apt cannot say where Debian's packages are: E: "):
        config_for(TRIXIE)


def test_a_machine_without_apt_gets_debians_own_address(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    assert config_for(TRIXIE).lines == OFFICIAL


def test_an_archives_label_identifies_it_as_debians() -> None:
    known = [
        Source("http://packages.example.com/debian", "bookworm", "Their packages"),
        Source("http://mirror.example.com/debian", "bookworm-backports", "Debian Backports"),
        Source("http://mirror.example.com/debian", "bookworm", "Debian"),
        Source("http://mirror.example.com/safe", "stable-security", "Debian-Security"),
    ]
    assert debian_sources(known, TRIXIE) == (
        Source("http://mirror.example.com/debian", "trixie"),
        Source("http://mirror.example.com/safe", "trixie-security"),
    )
