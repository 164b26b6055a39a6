"""Both stacks of the production example pass the settings checks."""

from pathlib import Path

import pytest

from galera_swarm.settings import stack_file
from tests.production_example import on_existing_servers, on_softlayer, uncommented
from tests.unit.settings.config import sound, spoil

CREDENTIALS = {"SL_USERNAME": "u", "SL_API_KEY": "k"}
BUCKET_KEYS = {"backup.to.accessKey": "access", "backup.to.secretKey": "secret"}


@pytest.mark.parametrize(
    ("text", "environ"),
    [(on_softlayer(), CREDENTIALS), (on_existing_servers(), {})],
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
