"""The costs on the status screen."""

from decimal import Decimal

import pytest

from galera_swarm.cli.status.costs import CostsNow, ask_costs, cost_line
from galera_swarm.cli.status.live import StackNow
from galera_swarm.cli.status.report import Report
from galera_swarm.cli.status.screen import screen
from providers.softlayer.price import Price
from tests.printed import piped

HOURLY = Price(hourly=Decimal(".1"), monthly=Decimal(73))
SERVERS = [
    {"hostname": f"db-{n}", "id": float(n), "privateIp": f"10.0.0.{n}", "datacenter": "tor01"} for n in (1, 2)
]


@pytest.mark.parametrize(
    ("now", "line"),
    [
        (CostsNow(prices={"db-1": HOURLY, "db-2": HOURLY}), "costs 146.00 USD per month before tax"),
        (
            CostsNow(prices={"db-1": HOURLY}, maximum=300, invoiced=Decimal("4.5"), trouble="db-2: hidden"),
            "costs 73.00 USD per month before tax; cloud.maxMonthlyCost is 300; 4.50 USD on the next invoice"
            " so far; not counted: db-2: hidden",
        ),
        (CostsNow(trouble="no answer"), "costs are not known: no answer"),
    ],
)
def test_the_line_below_the_servers(now: CostsNow, line: str) -> None:
    assert cost_line(now) == line


@pytest.mark.parametrize(
    ("now", "row"),
    [
        (CostsNow(prices={"db-1": HOURLY}), "db-1 1 - 10.0.0.1 tor01 unreachable unknown, ? - 73.00"),
        (CostsNow(trouble="no answer"), "db-1 1 - 10.0.0.1 tor01 unreachable unknown, ? -"),
        (None, "db-1 1 - 10.0.0.1 tor01 unreachable unknown, ? -"),
    ],
)
def test_each_server_has_its_price_where_one_is_known(now: CostsNow | None, row: str) -> None:
    seen = StackNow(answering=frozenset(), nodes=(), services=(), members=(), costs=now)
    outputs = {"servers": SERVERS, "access": {"hosts": []}}
    lines = piped(*screen(Report(stack="dev", outputs=outputs, now=seen)))
    assert row in lines
    assert any(line.startswith("costs ") for line in lines) == (now is not None)


def test_a_stack_without_a_cloud_costs_nothing_that_we_know_of() -> None:
    assert ask_costs({}, {"servers": SERVERS}) is None
    assert ask_costs({"endpoint": "http://127.0.0.1:1/xmlrpc/v3.1"}, {}) is None


def test_without_credentials_it_says_which_are_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("SL_USERNAME", "SL_API_KEY"):
        monkeypatch.delenv(variable, raising=False)
    now = ask_costs({"endpoint": "http://127.0.0.1:1/xmlrpc/v3.1"}, {"servers": SERVERS})
    assert now is not None
    assert "SL_API_KEY" in now.trouble
