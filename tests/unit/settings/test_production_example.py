"""Both templates of a production stack pass the settings checks."""

from pathlib import Path

import pytest

from galera_swarm.settings import stack_file
from tests.production_example import ON_EXISTING_SERVERS, ON_SOFTLAYER, uncommented
from tests.unit.settings.config import sound, spoil

CREDENTIALS = {"SL_USERNAME": "u", "SL_API_KEY": "k"}
BUCKET_KEYS = {"backup.to.accessKey": "access", "backup.to.secretKey": "secret"}


@pytest.mark.parametrize(
    ("text", "environ"),
    [(ON_SOFTLAYER.read_text(), CREDENTIALS), (ON_EXISTING_SERVERS.read_text(), {})],
    ids=["cloud", "existing"],
)
def test_it_has_no_warning_with_or_without_the_bucket(
    text: str, environ: dict[str, str], tmp_path: Path
) -> None:
    file = tmp_path / "Pulumi.prod.yaml"
    file.write_text(text)
    settings = sound(stack_file.read(file), tmp_path, environ=environ, secret_keys=set())
    assert settings.warnings == ()
    assert bool(settings.config.servers.existing) == (not environ)
    services = {name for name, service in settings.config.services.items() if service.enabled}
    assert services == {"loadBalancer", "backup", "monitoring"}
    assert [user.host for user in settings.database.users] == ["%"]

    file.write_text(uncommented(text, "to"))
    with_bucket = spoil(BUCKET_KEYS, stack_file.read(file))
    assert sound(with_bucket, tmp_path, environ=environ, secret_keys=set(BUCKET_KEYS)).warnings == ()


def test_they_differ_only_in_their_servers() -> None:
    existing, ordered = (
        file.read_text().split("  # The database and its services.\n")[1]
        for file in (ON_EXISTING_SERVERS, ON_SOFTLAYER)
    )
    assert existing == ordered


def test_the_ordered_servers_are_on_different_physical_hosts(tmp_path: Path) -> None:
    settings = sound(stack_file.read(ON_SOFTLAYER), tmp_path, environ=CREDENTIALS, secret_keys=set())
    assert [server.spread_group for server in settings.config.servers.expanded] == ["tor01-1"] * 3
