"""Init scripts are uploaded to the first member and run once, and a failure is reported at once."""

import os
from pathlib import Path
from typing import Any

import pytest

from providers.galera import GaleraError, birth_offer
from tests.unit.providers.galera.bootstraps import PERMIT, UUID, bootstrap, props, starts, volume
from tests.unit.providers.galera.fake_server import FakeClock, FakeNetwork, FakeServer


def scripts(root: Path, **texts: bytes) -> dict[str, str]:
    """Write init scripts on this machine; `_` in a name stands for a dot."""
    (root / "init").mkdir(exist_ok=True)
    for name, text in texts.items():
        (root / "init" / name.replace("_", ".")).write_bytes(text)
    return {path.name: str(path) for path in sorted((root / "init").iterdir())}


def refuses(clock: FakeClock, server: FakeServer, reason: str) -> list[set[str]]:
    """Make the member refuse each offer for this reason. Returns the scripts of each offer."""
    tried: list[set[str]] = []
    keep = volume(server) / ".galera-swarm"

    def live() -> None:
        if (keep / "birth" / "permit").exists():
            tried.append({path.read_text() for path in (keep / "birth" / "initdb.d").iterdir()})
            (keep / "birth" / "reason").write_text(reason)
            (keep / "birth").rename(keep / "refused")

    clock.on_sleep = live
    return tried


def test_init_scripts_arrive_before_the_permit(
    network: FakeNetwork, clock: FakeClock, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(birth_offer, "CHUNK_BYTES", 100)
    texts = {"01 a'b.sql": b"select 1;", "02.sql.gz": bytes(range(256)), "03.sql": b"", "04.sh": b"x"}
    for name, text in texts.items():
        (tmp_path / name).write_bytes(text)
    (tmp_path / "04.sh").chmod(0o700)
    seen: dict[str, tuple[bytes, bool]] = {}
    notes: dict[str, str] = {}
    starts(clock, network.servers[0])
    offer = volume(network.servers[0]) / ".galera-swarm" / "birth"
    live = clock.on_sleep

    def poll() -> None:
        if (offer / "permit").exists():
            laid = (offer / "initdb.d").iterdir()
            seen.update({path.name: (path.read_bytes(), os.access(path, os.X_OK)) for path in laid})
            notes.update({name: (offer / name).read_text() for name in ("database", "accounts", "permit")})
        live()

    clock.on_sleep = poll
    bootstrap(
        network,
        init_scripts={name: str(tmp_path / name) for name in texts},
        init_database=["shop", "utf8mb4", "utf8mb4_bin"],
        declared_accounts=[["shop", "%"], ["reader", "10.%"]],
    )
    assert seen == {name: (text, name == "04.sh") for name, text in texts.items()}
    assert notes["database"] == "shop utf8mb4 utf8mb4_bin\n"
    assert notes["accounts"] == "shop %\nreader 10.%\n"
    assert notes["permit"].splitlines()[0] == PERMIT, "a member of an earlier release reads this line alone"


@pytest.mark.parametrize("name", ["../../etc/passwd", ".hidden"])
def test_an_init_script_stays_in_its_place(network: FakeNetwork, clock: FakeClock, name: str) -> None:
    volume(network.servers[0])
    with pytest.raises(GaleraError, match="plain file name"):
        bootstrap(network, init_scripts={name: ""})


def test_a_refused_script_is_reported_at_once(network: FakeNetwork, clock: FakeClock, tmp_path: Path) -> None:
    message = "the init script 10.sql failed: ERROR 1046 (3D000) at line 16: No database selected"
    tried = refuses(clock, network.servers[0], f"{message}\nand a second line\n")
    with pytest.raises(GaleraError) as caught:
        bootstrap(network, init_scripts=scripts(tmp_path, **{"10_sql": b"DROP TABLE t;"}))
    assert str(caught.value).startswith(f"galera-1 cannot bootstrap the cluster: {message}; fix that and run")
    assert str(caught.value).endswith("\n  and a second line")
    assert clock.now < 5
    assert tried == [{"DROP TABLE t;"}]


def test_after_a_refusal_the_next_run_uploads_the_current_scripts(
    network: FakeNetwork, clock: FakeClock, tmp_path: Path
) -> None:
    tried = refuses(clock, network.servers[0], "no\n")
    for text in (b"one", b"one", b"two"):
        with pytest.raises(GaleraError, match="cannot bootstrap the cluster: no;"):
            bootstrap(network, init_scripts=scripts(tmp_path, **{"10_sql": text}))
    assert tried == [{"one"}, {"one"}, {"two"}]
    starts(clock, network.servers[0], after_seconds=clock.now + 1)
    assert bootstrap(network, init_scripts=scripts(tmp_path, **{"10_sql": b"three"})) == UUID


def test_scripts_fixed_after_an_interruption_replace_the_old_ones(
    network: FakeNetwork, clock: FakeClock, tmp_path: Path
) -> None:
    """The old ones come from a run that was killed, or from an earlier release, which gave no digest."""
    offer = volume(network.servers[0]) / ".galera-swarm" / "birth"
    (offer / "initdb.d").mkdir(parents=True)
    (offer / "permit").write_text(f"{PERMIT}\n")
    (offer / "initdb.d" / "10.sql").write_text("old")
    tried = refuses(clock, network.servers[0], "no\n")
    with pytest.raises(GaleraError):
        bootstrap(network, init_scripts=scripts(tmp_path, **{"10_sql": b"fixed"}))
    assert tried == [{"fixed"}]


def test_scripts_that_are_already_there_are_not_sent_again(
    network: FakeNetwork, clock: FakeClock, tmp_path: Path
) -> None:
    given = {"init_scripts": scripts(tmp_path, **{"10_sql": b"select 1;"})}
    volume(network.servers[0])
    network.servers[0].breaks_after = 8
    clock.on_sleep = lambda: setattr(network.servers[0], "is_up", False)
    with pytest.raises(GaleraError, match="there was no progress"):
        bootstrap(network, **given)
    assert (volume(network.servers[0]) / ".galera-swarm" / "birth" / "permit").exists()
    network.servers[0].is_up = True
    network.servers[0].commands.clear()
    starts(clock, network.servers[0], after_seconds=clock.now + 1)
    assert bootstrap(network, **given) == UUID
    assert not any("birth.draft" in command for command in network.servers[0].commands)


def test_a_slow_upload_of_a_large_script_does_not_time_out(
    network: FakeNetwork,
    clock: FakeClock,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(birth_offer, "CHUNK_BYTES", 10)
    server = network.servers[0]
    starts(clock, server)
    run = server.run

    def slowly(command: str, **more: Any) -> Any:
        clock.now += 25 if "gzip -dc" in command else 0
        return run(command, **more)

    monkeypatch.setattr(server, "run", slowly)
    assert bootstrap(network, init_scripts=scripts(tmp_path, **{"10_sql": b"x" * 95})) == UUID
    assert clock.now > 200 > props(network)["timeout_seconds"]
    assert "of the init script 10.sql uploaded" in capsys.readouterr().err


def test_init_scripts_that_work_for_long_are_waited_for(network: FakeNetwork, clock: FakeClock) -> None:
    at = volume(network.servers[0])
    starts(clock, network.servers[0], after_seconds=100.0)
    live = clock.on_sleep

    def grow() -> None:
        with (at / "undo").open("ab") as file:
            file.write(b"x" * 8192)
        live()

    clock.on_sleep = grow
    assert bootstrap(network) == UUID
    assert clock.now > 100.0 > props(network)["timeout_seconds"]


def test_init_scripts_that_fail_again_and_again_are_given_up(network: FakeNetwork, clock: FakeClock) -> None:
    """Each attempt fills the volume, fails, and starts again."""
    at = volume(network.servers[0])
    turn = iter(range(10**6))

    def fill() -> None:
        (at / "undo").write_bytes(b"x" * (next(turn) % 20) * 65536)

    clock.on_sleep = fill
    with pytest.raises(GaleraError, match="there was no progress for 60 s"):
        bootstrap(network)
    assert clock.now < 600.0
