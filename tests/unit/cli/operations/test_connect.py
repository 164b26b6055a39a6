"""Tests what `connect` prints for stacks other than the one that the real drivers are tested with."""

import ast
from typing import Any, cast

import pytest

from galera_swarm.cli.client.outputs import Outputs
from galera_swarm.cli.operations.connect.details import Details, declared_users
from galera_swarm.cli.operations.connect.formats import go, jdbc, mariadb, sqlalchemy, url
from galera_swarm.cli.operations.connect.show import Request, show
from galera_swarm.cli.operations.errors import OperationError

MEMBERS = [{"member": f"galera-{n}", "host": f"10.0.0.{n}", "port": 3306.0} for n in (1, 2)]
BALANCERS = {
    name: [{"server": f"db-{n}", "host": f"10.0.0.{n}", "port": port} for n in (1, 2)]
    for name, port in (("writer", 6446.0), ("reader", 6447.0), ("stats", 8404.0))
}


def stack(balancer: dict[str, Any] | None = None, **database: Any) -> Outputs:
    further = {"loadBalancer": balancer} if balancer else {}
    return cast("Outputs", {"database": {"endpoints": MEMBERS, **database}, **further})


@pytest.mark.parametrize(
    ("outputs", "options", "expected", "note"),
    [
        (stack(), {}, "10.0.0.1:3306,10.0.0.2:3306/shop?user=app&connectTimeout=3000", "not encrypted"),
        (
            stack({**BALANCERS, "virtualIp": "10.0.0.9"}, authority="PEM"),
            {"reader": True, "user": "root", "ca_file": "/etc/ca.pem"},
            "10.0.0.9:6447,10.0.0.1:6447,10.0.0.2:6447/?user=root&connectTimeout=3000"
            "&sslMode=verify-full&serverSslCert=/etc/ca.pem",
            "databaseRootPassword",
        ),
        (
            stack(BALANCERS, ownCertificate=True),
            {"host": "db.example.com", "user": "other", "database": "x"},
            "db.example.com:6446/x?user=other&connectTimeout=3000&sslMode=verify-full",
            "other is not in database.users",
        ),
    ],
)
def test_settings_follow_the_stack(
    outputs: Outputs, options: dict[str, Any], expected: str, note: str, capsys: pytest.CaptureFixture[str]
) -> None:
    show(outputs, {"app": "shop"}, Request(format="jdbc", **options))
    printed = capsys.readouterr()
    assert printed.out == f"jdbc:mariadb:sequential://{expected}\n"
    assert note in printed.err


def test_the_plain_url_names_the_virtual_ip(capsys: pytest.CaptureFixture[str]) -> None:
    show(stack({**BALANCERS, "virtualIp": "10.0.0.9"}), {"app": "shop"}, Request(format="url"))
    assert capsys.readouterr().out == "mysql://app@10.0.0.9:6446/shop\n"


def test_the_plain_url_escapes_names() -> None:
    details = Details(endpoints=[("10.0.0.1", 3306)], user="a@b:c", database="d/e?ü")
    assert url(details) == "mysql://a%40b%3Ac@10.0.0.1:3306/d%2Fe%3F%C3%BC"


@pytest.mark.parametrize(
    ("wanted", "expected"), [("ca", "database.tls"), ("haproxy", "loadBalancer.enabled")]
)
def test_what_the_stack_lacks_is_refused_by_itself_and_left_out_of_the_overview(
    wanted: str, expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(OperationError, match=expected):
        show(stack(), {}, Request(format=wanted))
    show(stack(), {}, Request())
    assert f"### {wanted}" not in capsys.readouterr().out


def test_names_stay_text() -> None:
    name = "a\"b'c\\d#e&f"
    details = Details(endpoints=[("10.0.0.1", 3306)], user=name)
    texts = [
        node.value for node in ast.walk(ast.parse(sqlalchemy(details))) if isinstance(node, ast.Constant)
    ]
    assert name in texts
    assert 'user="a\\"b\'c\\\\d#e&f"' in mariadb(details)
    assert '= "a\\"b\'c\\\\d#e&f", password' in go(details)
    with pytest.raises(OperationError, match="JDBC URL cannot hold"):
        jdbc(details)


@pytest.mark.parametrize(
    ("granted", "database"),
    [(["shop.*", "shop.orders", "*.*"], "shop"), (["shop.*", "blog.*"], ""), (["shop%.*"], ""), ([], "")],
)
def test_the_default_database_is_the_only_one_granted(granted: list[str], database: str) -> None:
    inputs = {"user": "app", "grants": [{"on": on} for on in granted]}
    user = {"type": "pulumi-python:dynamic/galera:DatabaseUser", "inputs": inputs}
    own = {**user, "inputs": {"user": "galera_swarm_agent"}}
    assert declared_users([{"type": "pulumi:pulumi:Stack"}, user, own]) == {"app": database}


@pytest.mark.parametrize(
    ("outputs", "expected"),
    [
        (stack(BALANCERS, writers="one"), ["ports 3306 and 6446 lead to the writer. Port 6447 is for reads"]),
        (stack(BALANCERS, writers="all"), []),
        (stack(BALANCERS), []),
        (stack(writers="all"), ["the members' own ports, and all accept writes"]),
        (stack(writers="one", endpoints=MEMBERS[:1]), []),
    ],
)
def test_the_notes_say_where_the_ports_lead(
    outputs: Outputs, expected: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    show(outputs, {"app": "shop"}, Request(format="url"))
    notes = [line for line in capsys.readouterr().err.splitlines() if " ports" in line]
    assert all(words in note for words, note in zip(expected, notes, strict=True))
