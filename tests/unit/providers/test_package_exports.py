"""Packages that import their resources on first use still export them to `import *`."""

import pytest


@pytest.mark.parametrize(
    ("package", "name"), [("galera", "Database"), ("ssh", "HostKey"), ("swarm", "SwarmNode")]
)
def test_a_star_import_has_the_resources(package: str, name: str) -> None:
    names: dict[str, object] = {}
    exec(f"from providers.{package} import *", names)  # noqa: S102
    assert isinstance(names[name], type)
