"""A few rounds of `make soak`, on a stack of their own."""

from collections.abc import Iterator

import pytest

from tests.faults.soak.journal import Journal, Plan
from tests.faults.soak.rounds import Round, prepare
from tests.faults.soak.site import Site

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(2400)]


def journal_of(site: Site) -> Journal:
    return Journal(site.directory / "rounds.jsonl")


@pytest.fixture(scope="module")
def site(running_sandbox: None) -> Iterator[Site]:
    made = Site("test-soak")
    made.settings["monitoring.enabled"] = False  # its images take longer to build than the rounds to run
    try:
        assert prepare(made, journal_of(made)) == []
        yield made
    finally:
        made.remove()


@pytest.mark.parametrize("name", ["ddl-and-dump:power-cut:all:1", "ddl:power-cut:all:2"])
def test_a_round(site: Site, name: str) -> None:
    result = Round(site, journal_of(site), Plan.named(name)).run()
    assert result.findings == {}
    assert result.hit, "the activity was over before the fault"
