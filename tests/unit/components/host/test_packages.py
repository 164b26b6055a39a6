"""Tests which packages are installed, from where, and what happens when that fails, in both families."""

import re
from pathlib import Path

import pytest

from tests.unit.components.host.bash import RECORD, calls, run_functions

PACKAGES = {"debian_packages": ("docker.io", "btrfs-progs", "chrony")}


def commands(**found: bool) -> str:
    """Return a fake of bash's `command -v`, for a server that has these programs."""
    return f'command() {{ [[ " {" ".join(name for name in found if found[name])} " = *" $2 "* ]]; }}'


def install(
    room: Path, *, there: str, apt: str, client: bool = True, apparmor: str = "", dockerd: bool = False
) -> tuple[int, list[str], str]:
    """Return the exit status, apt-get's calls without options, and stderr, given the installed packages
    `there`.

    client: whether the engine's command is there. apparmor: the kernel's switch.
    """
    if apparmor:
        (room / "apparmor").write_text(f"{apparmor}\n")
    done = run_functions(
        room,
        files=["packages"],
        values={
            **PACKAGES,
            "start_policy": str(room / "policy-rc.d"),
            "apparmor_files": str(room / "securityfs"),
            "apparmor_switch": str(room / "apparmor"),
        },
        overrides="dpkg_repair() { :; }\n" + commands(docker=client, dockerd=dockerd),
        fakes={
            "dpkg-query": f'case " {there} " in *" $last "*) printf installed ;; *) exit 1 ;; esac',
            "apt-cache": "echo 'Package: docker-cli'",
            "debconf-set-selections": "cat >/dev/null",
            "apt-get": f'[ "$1" != -s ] || exec cat simulation\n{RECORD}\n'
            f"[ -e policy-rc.d ] || exit 99\n{apt}",
        },
        call="debian_install",
    )
    plain = [re.sub(r" -(?:y|q|o \S+)(?= )", "", line) for line in calls(room)]
    return done.returncode, plain, done.stderr


def test_installed_packages_are_left_alone(tmp_path: Path) -> None:
    assert install(tmp_path, there="docker.io btrfs-progs chrony", apt="exit 1")[:2] == (0, [])


def test_only_what_is_missing_is_installed_and_from_the_cache_first(tmp_path: Path) -> None:
    status, apt, _ = install(tmp_path, there="chrony", apt="exit 0")
    assert (status, apt) == (0, ["apt-get install --no-download docker.io btrfs-progs"])
    assert not (tmp_path / "policy-rc.d").exists(), "services may start again"


def test_docker_from_another_package_is_not_replaced(tmp_path: Path) -> None:
    status, apt, _ = install(tmp_path, there="docker-ce chrony", apt="exit 0", dockerd=True)
    assert (status, apt) == (0, ["apt-get install --no-download btrfs-progs"])


@pytest.mark.parametrize(
    ("simulation", "is_existing", "hit"),
    [
        ("Remv docker-ce [5:29.8.0]\nRemv containerd.io [2.1]", False, "docker-ce containerd.io"),
        ("Inst docker.io [26.1.4] (26.1.5 Debian:13/stable [amd64])", False, "docker.io"),
        ("Remv nginx [1.22]", True, "nginx"),
        ("Remv systemd-timesyncd [252]", False, ""),
        ("Inst docker-cli (26.1.5 Debian:13/stable [amd64])\nInst libc6 [2.36] (2.36-9)", True, ""),
    ],
)
def test_apt_may_remove_neither_docker_nor_a_package_of_the_owner(
    tmp_path: Path, simulation: str, is_existing: bool, hit: str
) -> None:
    (tmp_path / "simulation").write_text(f"{simulation}\n")
    (tmp_path / "state").mkdir()
    if is_existing:
        (tmp_path / "state/claim").touch()
    status, apt, stderr = install(tmp_path, there="btrfs-progs", apt="exit 0", dockerd=True)
    assert (status, len(apt)) == ((1, 0) if hit else (0, 1))
    assert (f"installing chrony would remove or replace {hit};" in stderr) == bool(hit)


def test_a_release_with_a_client_package_gets_it(tmp_path: Path) -> None:
    _, apt, _ = install(tmp_path, there="docker.io btrfs-progs chrony", apt="exit 0", client=False)
    assert apt == ["apt-get install --no-download docker-cli"]


@pytest.mark.parametrize(
    ("switch", "shown", "prepared", "wanted"),
    [
        ("Y", True, False, ["apt-get install --no-download apparmor"]),
        ("N", True, False, []),
        pytest.param("Y", False, False, [], id="a container that serves as a host"),
        pytest.param("Y", True, True, [], id="a host that runs without"),
    ],
)
def test_an_engine_under_apparmor_gets_its_parser_before_it_first_starts(
    switch: str, shown: bool, prepared: bool, wanted: list[str], tmp_path: Path
) -> None:
    if shown:
        (tmp_path / "securityfs").mkdir()
    if prepared:
        (tmp_path / "state").mkdir()
        (tmp_path / "state/prepared").write_text("some id\n")
    there = "docker.io btrfs-progs chrony"
    assert install(tmp_path, there=there, apt="exit 0", apparmor=switch)[1] == wanted


def test_without_the_cache_the_lists_are_updated_first(tmp_path: Path) -> None:
    status, apt, _ = install(tmp_path, there="", apt='case "$*" in *--no-download*) exit 100 ;; esac')
    assert status == 0
    assert apt == [
        "apt-get install --no-download docker.io btrfs-progs chrony",
        "apt-get update",
        "apt-get install docker.io btrfs-progs chrony",
    ]


def test_a_mirror_that_is_down_is_asked_six_times_and_then_named(tmp_path: Path) -> None:
    status, apt, stderr = install(tmp_path, there="", apt="echo 'Temporary failure resolving'; exit 100")
    assert (status, apt.count("apt-get update")) == (1, 6)
    assert "Temporary failure resolving" in stderr
    assert "apt-get update failed six times; check the server's DNS" in stderr


@pytest.mark.parametrize(
    ("ids", "family"),
    [
        ("ID=debian", "debian"),
        ("ID=ubuntu\nID_LIKE=debian", "debian"),
        ('ID="rocky"\nID_LIKE="rhel centos fedora"', "redhat"),
        ('ID="centos"\nID_LIKE="rhel fedora"', "redhat"),
        ('ID="rhel"\nID_LIKE="fedora"', "redhat"),
        ("ID=alpine", "unknown"),
        ("ID=arch", "unknown"),
    ],
)
def test_the_family_is_read_from_the_system(ids: str, family: str, tmp_path: Path) -> None:
    (tmp_path / "os-release").write_text(ids + "\n")
    done = run_functions(
        tmp_path, files=["packages"], values={"os_release": str(tmp_path / "os-release")}, call="os_family"
    )
    assert done.stdout.strip() == family


MODULES = "br_netfilter nft_compat xt_addrtype xt_conntrack"


def redhat(
    room: Path, *, there: str, dnf: str = "exit 0", modules: str = MODULES, engine: bool = False
) -> tuple[int, list[str], str]:
    """Return the exit status, the calls of curl and dnf without options, and stderr.

    The packages `there` are installed, and the kernel 6.12 has `modules`.
    """
    (room / "repos").mkdir()
    (room / "modules/6.12").mkdir(parents=True)
    done = run_functions(
        room,
        files=["packages"],
        values={
            "redhat_packages": ("docker-ce", "iproute", "iptables"),
            "engine_repository": "https://repository.example.com/docker-ce.repo",
            "repository_file": str(room / "repos/docker-ce.repo"),
            "modules_dir": str(room / "modules"),
        },
        overrides=f"engine_runs() {{ {str(engine).lower()}; }}\n{commands(dockerd=engine)}",
        fakes={
            "rpm": f'case " {there} " in *" $last "*) exit 0 ;; *) exit 1 ;; esac',
            "uname": "echo 6.12",
            "modprobe": f'case " {modules} " in *" $last "*) exit 0 ;; *) exit 1 ;; esac',
            "curl": RECORD + '\nwhile [ "$1" != -o ]; do shift; done; echo repo >"$2"',
            "dnf": f"{RECORD}\n{dnf}",
        },
        call="redhat_install",
    )
    return done.returncode, [re.sub(r" --?[a-zA-Z][^ ]*", "", line) for line in calls(room)], done.stderr


def test_redhat_gets_docker_from_its_repository(tmp_path: Path) -> None:
    status, done, _ = redhat(tmp_path, there="iptables")
    assert (status, done[1:]) == (0, ["dnf install docker-ce iproute"])
    assert done[0].endswith("https://repository.example.com/docker-ce.repo")
    assert (tmp_path / "repos/docker-ce.repo").read_text() == "repo\n"


def test_redhat_leaves_installed_packages_alone(tmp_path: Path) -> None:
    assert redhat(tmp_path, there="docker-ce iproute iptables", dnf="exit 1")[:2] == (0, [])


def test_redhat_keeps_docker_from_another_package(tmp_path: Path) -> None:
    assert redhat(tmp_path, there="moby-engine iptables", engine=True)[:2] == (0, ["dnf install iproute"])


def test_redhat_reports_a_failed_install_in_one_sentence(tmp_path: Path) -> None:
    status, done, stderr = redhat(tmp_path, there="iptables", dnf="exit 1")
    assert (status, done.count("dnf install docker-ce iproute")) == (1, 6)
    assert "dnf install docker-ce iproute failed six times" in stderr


@pytest.mark.parametrize(
    ("modules", "engine", "wanted"),
    [
        (MODULES, False, []),
        ("xt_conntrack", False, ["dnf install kernel-modules-extra-6.12"]),
        ("xt_conntrack", True, []),
    ],
)
def test_redhat_gets_missing_kernel_modules_for_iptables(
    modules: str, engine: bool, wanted: list[str], tmp_path: Path
) -> None:
    there = "docker-ce iproute iptables"
    _, done, _ = redhat(tmp_path, there=there, modules=modules, engine=engine)
    assert [line for line in done if line.startswith("dnf")] == wanted


def test_a_kernel_whose_modules_are_no_longer_offered_has_to_go_first(tmp_path: Path) -> None:
    status, _, stderr = redhat(tmp_path, there="docker-ce iproute iptables", modules="", dnf="exit 1")
    assert status == 1
    assert "kernel-modules-extra-6.12, which has it for the running kernel, cannot be installed" in stderr
    assert "'dnf -y upgrade kernel' and 'reboot'" in stderr


@pytest.mark.parametrize(("locked_for", "status", "attempts"), [(20, 0, 21), (1000, 1, 66)])
def test_apt_is_waited_for_while_somebody_holds_its_lock(
    locked_for: int, status: int, attempts: int, tmp_path: Path
) -> None:
    locked = f"[ $((++n)) -gt {locked_for} ] || {{ echo 'E: Could not get lock' >>log; false; }}"
    done = run_functions(
        tmp_path,
        files=["packages"],
        overrides=f"n=0; dpkg_repair() {{ :; }}; apt_get() {{ {locked}; }}",
        call='status=0; apt_patiently update || status=$?; echo "$status $n"',
    )
    assert done.stdout == f"{status} {attempts}\n", done.stderr
