"""Every optional key is either tried in a stack that runs, or reaches no object in the swarm."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from components.stack import deploy
from galera_swarm.settings import Settings, parse, schema
from galera_swarm.settings.stack_file import read
from providers.topology import guard
from tests.e2e.docker_keys import APART, REACHING, merged
from tests.unit.components.fake_engine import FakeEngine, run
from tests.unit.settings.keys_outside_swarm import ELSEWHERE

FULL = Path(__file__).resolve().parents[3] / "Pulumi.dev-full.yaml"


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a project with one init script."""
    made = tmp_path_factory.mktemp("project")
    (made / "init").mkdir()
    (made / "init" / "one.sql").write_text("SELECT 1;\n")
    return made


def deployed(config: Mapping[str, Any], root: Path) -> FakeEngine:
    """Return the whole stack of `Pulumi.dev-full.yaml` with other keys; None takes one out."""
    whole = merged(merged(read(FULL), REACHING), config)
    sections = {
        name: {key: value for key, value in keys.items() if value is not None} for name, keys in whole.items()
    }
    settings = parse(sections, "dev", root)
    assert isinstance(settings, Settings), "\n".join(map(str, settings))
    return run(lambda: deploy(settings))


def objects(engine: FakeEngine) -> dict[str, dict[str, Any]]:
    """Return what Docker is given, by resource."""
    return {
        urn: resource.plain
        for urn, resource in engine.registered.items()
        if resource.type.startswith("docker:")
    }


def keys_in(config: Any, above: str = "") -> Iterator[str]:
    """Yield the keys of a configuration as the model names them; a list stands for what its items have."""
    if isinstance(config, list | tuple) and config and isinstance(config[0], Mapping):
        for item in config:
            yield from keys_in(item, f"{above}[]")
    elif above == "servers.overrides":
        for item in config.values():
            yield from keys_in(item, f"{above}.<name>")
    elif isinstance(config, Mapping) and above != "host.labels":
        for key, value in config.items():
            yield from keys_in(value, f"{above}.{key}" if above else key)
    else:
        yield above


def optional_keys() -> set[str]:
    """Return every key of the model that holds a value, and may be left out."""
    return {key.name for key in schema.all_keys() if not key.has_keys and not key.required}


def test_every_optional_key_is_in_one_of_the_tables() -> None:
    tried, elsewhere = set(keys_in(REACHING)), {key for config in ELSEWHERE for key in keys_in(config)}
    known = tried | set(APART) | elsewhere
    assert optional_keys() - known == set(), (
        "try it in REACHING, or show in ELSEWHERE that it reaches nothing"
    )
    assert set(APART) - optional_keys() == set()
    assert tried & (set(APART) | elsewhere) == set()


def test_keys_listed_as_irrelevant_change_no_docker_object(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(guard, "budget_refusal", lambda *_: None)
    first, *others = [objects(deployed(config, root)) for config in ELSEWHERE]
    for other in others:
        assert other == first
