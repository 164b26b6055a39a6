"""The examples of docs/how-to/any-container.md are programs: run as written, on the engine of the tests."""

from typing import Any

import pytest

from components.offer import show_offer
from components.stack import deploy
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.components.stacks import RUNNING, SECRET, SERVICE, Stacks
from tests.unit.docs.pages import CONTAINER_EXAMPLES, CONTAINER_PAGE


@pytest.fixture(scope="module")
def deployed(tmp_path_factory: pytest.TempPathFactory) -> list[FakeEngine]:
    """Return the page's examples, in their order in one program; twice, one after the other."""
    settings = Stacks(tmp_path_factory.mktemp("project")).settings()

    def program() -> None:
        names: dict[str, Any] = {"deploy": deploy, "settings": settings, "show_offer": show_offer}
        for example in CONTAINER_EXAMPLES:
            # Importing from galera_swarm would change how this process pickles providers.
            code = example.replace("from galera_swarm ", "from components.public ")
            exec(compile(code, str(CONTAINER_PAGE), "exec"), names)  # noqa: S102 -- our own documentation

    first = run(program)
    return [first, run(program, previous=first)]


def test_the_program_keeps_all_that_its_last_line_did() -> None:
    last = (CONTAINER_PAGE.parents[2] / "__main__.py").read_text().splitlines()[-1]
    assert f"infra = {last}" in CONTAINER_EXAMPLES[0].splitlines()


def test_it_is_pinned_and_answers_on_its_port(deployed: list[FakeEngine]) -> None:
    service = deployed[0][SERVICE, "hello"]
    assert service.plain["name"] == "hello"
    assert service.plain["taskSpec"]["containerSpec"]["image"].startswith("nginx:1.27@sha256:")
    assert service.plain["taskSpec"]["placement"]["constraints"] == ["node.labels.galera-swarm.server==db-1"]
    (port,) = service.plain["endpointSpec"]["ports"]
    assert (port["targetPort"], port["publishedPort"], port["publishMode"]) == (80, 8081, "host")


def test_it_is_waited_for_until_it_runs(deployed: list[FakeEngine]) -> None:
    check = deployed[0][RUNNING, "hello-running"]
    assert check.plain["service"] == "hello"
    assert len(check.plain["managers"]) == 3
    assert check.plain["triggers"][-1] == 1, "more replicas are waited for, too"
    assert deployed[0][SERVICE, "hello"].urn in deployed[0].before(check)


def test_the_secret_is_one(deployed: list[FakeEngine]) -> None:
    assert type(deployed[0][SECRET, "shop-password"].inputs["data"]).__name__ == "Secret"


def test_a_second_run_changes_nothing(deployed: list[FakeEngine]) -> None:
    assert set(deployed[1].operations.values()) == {"same"}
