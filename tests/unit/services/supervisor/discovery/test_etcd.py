"""The member's etcd client: the responses that it accepts, and that it rejects everything else."""

import socket
import ssl
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import Mock, call

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

from galera_swarm.services.supervisor.discovery.etcd import (
    Etcd,
    EtcdError,
    delete,
    is_absent,
    is_equal,
    put,
    tls_context,
)
from tests.unit.services.supervisor.discovery.fake_etcd import FakeEtcd, b64
from tests.unit.services.supervisor.lifecycle.members import parts_in

HEAD = '"header":{"cluster_id":"14841639068965178418","member_id":"1","revision":"7","raft_term":"2"}'
ITEM = f'{{"key":"{b64("/a/b")}","mod_revision":"2","version":"1","value":"{b64("one")}"}}'


@pytest.fixture
def client(etcd: FakeEtcd) -> Etcd:
    return Etcd([etcd.endpoint], lambda: None)


@pytest.fixture
def refusing() -> Iterator[str]:
    """Yield an endpoint at which nothing listens."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{bound.getsockname()[1]}"


@pytest.mark.parametrize(
    ("clients", "authority", "certificate", "key"),
    [
        ("optional", "tls/etcd-authority.pem", "tls/etcd.pem", "tls/etcd.pem"),
        ("", "program/etcd-authority.pem", "secrets/galera_etcd_certificate", "secrets/galera_etcd_key"),
    ],
    ids=["renewed in place", "secret"],
)
def test_its_client_certificate_follows_its_settings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, clients: str, authority: str, certificate: str, key: str
) -> None:
    """A leftover file is ignored."""
    parts, fake_context = parts_in(tmp_path, tls_clients=clients), Mock()
    for name in ("tls/etcd.pem", "secrets/galera_etcd_key"):
        (tmp_path / name).touch()
    monkeypatch.setattr(ssl, "SSLContext", fake_context)
    tls_context(parts.settings, parts.paths)
    assert fake_context.mock_calls == [
        call(ssl.PROTOCOL_TLS_CLIENT),
        call().load_verify_locations(tmp_path / authority),
        call().load_cert_chain(tmp_path / certificate, tmp_path / key),
    ]


def test_a_missing_certificate_causes_no_fallback_to_plain_text(tmp_path: Path, etcd: FakeEtcd) -> None:
    parts = parts_in(tmp_path, tls_clients="optional")
    with pytest.raises(EtcdError):
        Etcd([etcd.endpoint], lambda: tls_context(parts.settings, parts.paths)).grant(10)
    assert etcd.asked == []


def test_values_of_a_prefix(client: Etcd, etcd: FakeEtcd) -> None:
    etcd.keys = {"/a/b": ("one", ""), "/a/c": ("two", "7"), "/a0": ("no", ""), "/a": ("no", "")}
    assert client.values("/a/") == ["one", "two"]
    assert client.value("/a/c") == "two"


def test_a_missing_key_is_a_valid_response(client: Etcd) -> None:
    assert client.value("/a/c") == ""


def test_a_write_happens_only_if_its_comparisons_hold(client: Etcd, etcd: FakeEtcd) -> None:
    assert [client.transact([is_absent("/k")], [put("/k", "a value")]) for _ in range(2)] == [True, False]
    assert not client.transact([is_equal("/k", "another")], [delete("/k")])
    assert etcd.keys == {"/k": ("a value", "")}
    assert client.transact([is_equal("/k", "a value")], [delete("/k")])
    assert etcd.keys == {}


def test_a_lease_is_granted_kept_and_revoked(client: Etcd, etcd: FakeEtcd) -> None:
    lease = client.grant(10)
    assert lease in etcd.leases
    assert client.renew(lease)
    client.revoke(lease)
    assert not client.renew(lease)
    etcd.mute.add("/v3/lease/keepalive")
    with pytest.raises(EtcdError):
        client.renew(lease)


def test_the_next_endpoint_is_asked_and_remembered(
    etcd: FakeEtcd, refusing: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    client, connect = Etcd([refusing, etcd.endpoint], lambda: None), Mock(wraps=socket.create_connection)
    monkeypatch.setattr(socket, "create_connection", connect)
    assert {client.grant(10), client.grant(10)} == etcd.leases
    dialled = ["{}:{}".format(*each.args[0]) for each in connect.mock_calls]
    assert dialled == [refusing, etcd.endpoint, etcd.endpoint]


def test_no_endpoint_answers(refusing: str) -> None:
    with pytest.raises(EtcdError):
        Etcd([refusing], lambda: None).values("/a/")


def test_white_space_between_tokens_is_ignored(client: Etcd, etcd: FakeEtcd) -> None:
    etcd.body = '{ "header":{"revision":"7"}, "kvs":[\n' + ITEM.replace(",", ", ") + '],\t"count":"1"}\n'
    assert client.values("/a/") == ["one"]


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
    ids=lambda body: body.replace(HEAD, "HEAD").replace(ITEM, "ITEM")[:60],
)
def test_any_other_response_is_rejected(client: Etcd, etcd: FakeEtcd, body: str) -> None:
    etcd.body = body
    for method, *arguments in [
        (client.values, "/a/"),
        (client.transact, [], [put("/k", "v")]),
        (client.grant, 10),
        (client.renew, "7"),
    ]:
        with pytest.raises(EtcdError):
            method(*arguments)


def test_an_error_status_is_rejected_whatever_its_body(client: Etcd, etcd: FakeEtcd) -> None:
    etcd.body, etcd.status = f'{{{HEAD},"succeeded":true}}', 503
    with pytest.raises(EtcdError):
        client.transact([], [put("/k", "v")])


@pytest.mark.parametrize(
    ("rest", "outcome"),
    [
        (',"succeeded":true,"responses":[{"response_put":{"header":{"revision":"7"}}}]', True),
        ("", False),
        (',"succeeded":false', False),
        (',"succeeded":"true"', None),
        (',"x":"succeeded","succeeded":true', None),
    ],
)
def test_a_transaction_succeeds_only_if_etcd_confirms_it(
    client: Etcd, etcd: FakeEtcd, rest: str, *, outcome: bool | None
) -> None:
    etcd.body = f"{{{HEAD}{rest}}}"
    try:
        understood = client.transact([], [put("/k", "v")])
    except EtcdError:
        understood = None
    assert understood is outcome


@seed(1)
@given(body=st.text(alphabet="{}[]\":,=+/aZ09 \n$`\\'-", max_size=200))
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture])
def test_noise_is_rejected(client: Etcd, etcd: FakeEtcd, body: str) -> None:
    etcd.body = body
    with pytest.raises(EtcdError):
        client.values("/a/")
