"""The member's etcd client: the responses that it accepts, and that it rejects everything else."""

from collections.abc import Iterator

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.unit.services.galera.fake_etcd import SOCAT, FakeEtcd, b64, serving
from tests.unit.services.galera.shell import FakePeers, Shell

SOURCE = '. "$program_dir/etcd/etcd.sh"\n'
HEAD = '"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"7","raft_term":"2"}'
ITEM = f'{{"key":"{b64("/a/b")}","mod_revision":"2","version":"1","value":"{b64("one")}"}}'


@pytest.fixture
def etcd() -> Iterator[FakeEtcd]:
    with serving(FakeEtcd()) as etcd:
        yield etcd


@pytest.fixture
def client(peers: FakePeers, etcd: FakeEtcd) -> Shell:
    peers.program("socat", SOCAT)
    return peers.member("galera-1", "10.0.0.1")


def ask(client: Shell, etcd: FakeEtcd, script: str, **more: str) -> str:
    """Return what the script prints, and `fails` if it fails."""
    return client.run(f"{SOURCE}{{ {script}; }} || printf fails", **{"GALERA_ETCD": etcd.endpoint, **more})


@pytest.mark.parametrize(
    ("clients", "files", "expected"),
    [
        ("optional", ["tls/etcd.pem"], "cafile=tls/etcd-authority.pem,cert=tls/etcd.pem,key=tls/etcd.pem"),
        ("optional", [], "cafile=tls/etcd-authority.pem,cert=tls/etcd.pem,key=tls/etcd.pem"),
        (
            "",
            ["tls/etcd.pem", "secrets/galera_etcd_key"],
            "cafile=authority,cert=secrets/galera_etcd_certificate,key=secrets/galera_etcd_key",
        ),
    ],
    ids=["renewed in place", "not laid yet", "secret"],
)
def test_its_client_certificate_follows_its_settings(
    client: Shell, clients: str, files: list[str], expected: str
) -> None:
    """A missing file causes no fallback to plain text, and a leftover file is ignored."""
    root = client.peers.root
    (root / "tls").mkdir()
    for name in files:
        (root / name).touch()
    more = {"GALERA_TLS_CLIENTS": clients, "tls_dir": str(root / "tls"), "etcd_authority": "authority"}
    output = client.run(f"{SOURCE}_etcd_address etcd-1:2379", **more).replace(f"{root}/", "")
    assert output == f"OPENSSL:etcd-1:2379,connect-timeout=2,verify=1,{expected}"


def test_values_of_a_prefix(client: Shell, etcd: FakeEtcd) -> None:
    etcd.keys = {"/a/b": ("one", ""), "/a/c": ("two", "7"), "/a0": ("no", ""), "/a": ("no", "")}
    assert ask(client, etcd, "etcd_values /a/").split() == [b64("one"), b64("two")]
    assert ask(client, etcd, "etcd_value /a/c") == "two"


def test_a_missing_key_is_a_valid_response(client: Shell, etcd: FakeEtcd) -> None:
    assert ask(client, etcd, "etcd_value /a/c && printf nothing") == "nothing"


def test_a_write_happens_only_if_its_comparisons_hold(client: Shell, etcd: FakeEtcd) -> None:
    create = 'etcd_txn "$(txn_absent /k)" "$(txn_put /k "a value")"'
    assert ask(client, etcd, create) == "yes"
    assert ask(client, etcd, create) == "no"
    assert ask(client, etcd, 'etcd_txn "$(txn_equal /k another)" "$(txn_delete /k)"') == "no"
    assert etcd.keys == {"/k": ("a value", "")}
    assert ask(client, etcd, 'etcd_txn "$(txn_equal /k "a value")" "$(txn_delete /k)"') == "yes"
    assert etcd.keys == {}


def test_a_lease_is_granted_kept_and_revoked(client: Shell, etcd: FakeEtcd) -> None:
    lease = ask(client, etcd, "etcd_grant 10")
    assert lease in etcd.leases
    assert ask(client, etcd, f"etcd_renew {lease}; printf $?") == "0"
    ask(client, etcd, f"etcd_revoke {lease}")
    assert ask(client, etcd, f"etcd_renew {lease}; printf $?") == "1"
    etcd.mute.add("/v3/lease/keepalive")
    assert ask(client, etcd, f"etcd_renew {lease}; printf $?") == "2"


def test_the_next_endpoint_is_asked_and_remembered(client: Shell, etcd: FakeEtcd) -> None:
    endpoints = f"127.0.0.1:1,{etcd.endpoint}"
    assert ask(client, etcd, "etcd_grant 10", GALERA_ETCD=endpoints) in etcd.leases
    assert (client.run_dir / "etcd_endpoint").read_text().strip() == etcd.endpoint


def test_no_endpoint_answers(client: Shell, etcd: FakeEtcd) -> None:
    assert ask(client, etcd, "etcd_values /a/", GALERA_ETCD="127.0.0.1:1") == "fails"


def test_white_space_between_tokens_is_ignored(client: Shell, etcd: FakeEtcd) -> None:
    etcd.body = '{ "header":{"revision":"7"}, "kvs":[\n' + ITEM.replace(",", ", ") + '],\t"count":"1"}\n'
    assert ask(client, etcd, "etcd_values /a/") == b64("one")


@pytest.mark.parametrize(
    "body",
    [
        "",
        "null",
        "[]",
        "{}",
        "<html>busy</html>",
        '{"error":"etcdserver: no leader","code":14}',
        f'{{{HEAD},"kvs":[{ITEM}],"more":true,"count":"9"}}',
        f'{{{HEAD},"kvs":[{ITEM}',
        f'{{{HEAD},"kvs":[{ITEM}],"count":"1"}}}}',
        f'{{{HEAD},"kvs":[{ITEM},],"count":"2"}}',
        f'{{{HEAD},"kvs":[{ITEM[:-1]},"value":"$(id)"}}],"count":"1"}}',
        f'{{{HEAD},"kvs":["{b64("x")}"],"count":"1"}}',
        f'{{{HEAD},"kvs":[{{"value":"{b64("x")}"}}],"count":"1"}}',
        f'{{{HEAD},"kvs":[{ITEM}],"count":1}}',
        f'{{"kvs":[{ITEM}],"count":"1"}}',
        f'{{{HEAD},"kvs":[{ITEM.replace(b64("one"), "a=b=c")}],"count":"1"}}',
        "{" + "[" * 5000,
        f'{{{HEAD},"kvs":[' + ",".join([ITEM] * 4000) + '],"count":"4000"}',
    ],
)
def test_any_other_response_is_rejected(client: Shell, etcd: FakeEtcd, body: str) -> None:
    etcd.body = body
    output = client.run(
        f"""{SOURCE}
        for call in "etcd_values /a/" 'etcd_txn "" "$(txn_put /k v)"' "etcd_grant 10" "etcd_renew 7"; do
            eval "$call"; echo "$?"
        done""",
        GALERA_ETCD=etcd.endpoint,
    )
    assert output.split() == ["1", "1", "1", "2"]


def test_an_error_status_is_rejected_whatever_its_body(client: Shell, etcd: FakeEtcd) -> None:
    etcd.body, etcd.status = f'{{{HEAD},"succeeded":true}}', 503
    assert ask(client, etcd, 'etcd_txn "" "$(txn_put /k v)"') == "fails"


def test_a_transaction_succeeds_only_if_etcd_confirms_it(client: Shell, etcd: FakeEtcd) -> None:
    write = 'etcd_txn "" "$(txn_put /k v)"'
    for output, understood in {
        f'{{{HEAD},"succeeded":true,"responses":[{{"response_put":{{{HEAD}}}}}]}}': "yes",
        f"{{{HEAD}}}": "no",
        f'{{{HEAD},"succeeded":false}}': "no",
        f'{{{HEAD},"succeeded":"true"}}': "fails",
        f'{{{HEAD},"x":"succeeded","succeeded":true}}': "fails",
    }.items():
        etcd.body = output
        assert ask(client, etcd, write) == understood, output


@given(body=st.text(alphabet="{}[]\":,=+/aZ09 \n$`\\'-", max_size=200))
@settings(max_examples=15, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
def test_noise_is_rejected(client: Shell, etcd: FakeEtcd, body: str) -> None:
    etcd.body = body
    assert ask(client, etcd, "etcd_values /a/") == "fails"
