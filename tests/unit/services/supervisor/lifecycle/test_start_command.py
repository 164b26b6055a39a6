"""Tests the command with which the server starts."""

import pytest

from galera_swarm.services.supervisor.election.rounds import Round
from galera_swarm.services.supervisor.election.standing import Data
from galera_swarm.services.supervisor.lifecycle.launch import Launch, Start
from tests.unit.services.supervisor.data.volumes import UUID_A, IdleMember, answer, recovered, round_of
from tests.unit.services.supervisor.flavors.fake_image import FakeImage


@pytest.fixture
def image(tmp_path, monkeypatch) -> FakeImage:
    image = FakeImage(tmp_path, monkeypatch)
    image.program("mariadbd", "exit 1")
    options = "--server_id=1 --log_bin=log --wsrep_gtid_domain_id=7 --server-id=44"
    image.program("my_print_defaults", f"printf '%s\\n' {options}")
    return image


def prepare(member: IdleMember, held: Round, seqno: int = 42) -> Start | None:
    member.own.recovered = (member.state.epoch, Data(kind="position", uuid=UUID_A, seqno=seqno))
    return Launch(
        own=member.own,
        recovery=member.recovery,
        bootstrap=member.bootstrap,
        version="10.11.19",
        resolve=list,
        tls_options=list,
    ).prepare(held)


@pytest.mark.parametrize(
    ("action", "seqno", "in_innodb", "logged", "kept"),
    [
        pytest.param("bootstrap", 42, "7-1-9", "", "1", id="from InnoDB"),
        pytest.param("bootstrap", 42, "0-0-0", "7-3-2 7-1-9 70-71-5", "1", id="InnoDB has none"),
        pytest.param("bootstrap", 42, "", "0-71-384 7-1-9", "1", id="after a clean stop"),
        pytest.param("bootstrap", 42, "7-44-9", "7-1-2", "", id="unchanged, with an outdated log"),
        pytest.param("bootstrap", 42, "", "", "", id="no GTID"),
        pytest.param("bootstrap", 0, "7-1-9", "7-1-9", "", id="restored"),
        pytest.param("join", 42, "7-1-9", "7-1-9", "", id="joiner"),
    ],
)
def test_a_bootstrap_keeps_the_server_id_of_the_clusters_gtids(
    image: FakeImage, action: str, seqno: int, in_innodb: str, logged: str, kept: str
) -> None:
    member = image.member()
    if in_innodb:
        member.recovery.log = recovered(UUID_A, f"42,{in_innodb}")
    if logged:
        member.put({"log.state": "".join(f"{gtid}\n" for gtid in logged.split())})
    start = prepare(member, round_of(action, answer(2, "primary" if action == "join" else "parked")), seqno)
    assert [word for word in start.command if "server-id" in word] == [f"--server-id={kept}"] * bool(kept)
    assert ("SET GLOBAL server_id = 44;" in image.written("init.sql")) == bool(kept)


def test_a_joiner_never_gets_an_empty_cluster_address(image: FakeImage) -> None:
    """Galera would bootstrap."""
    assert prepare(image.member(), round_of("join", answer(2, "parked"))) is None
    start = prepare(image.member(), round_of("join", answer(2), answer(3, "parked"), answer(4, "joining")))
    assert "--wsrep-cluster-address=gcomm://10.0.0.2,10.0.0.4" in start.command
    assert f"--wsrep-start-position={UUID_A}:42" in start.command
    assert "--wsrep-new-cluster" not in start.command
