"""Each service declares all its ports and images, since undeclared ones would go unchecked."""

import pytest

from galera_swarm.settings import schema
from galera_swarm.settings.model import StackConfig
from galera_swarm.settings.model.service import Service

SERVICES = StackConfig().services


@pytest.fixture(params=SERVICES)
def service(request: pytest.FixtureRequest) -> Service:
    return SERVICES[request.param]


def keys(service: Service) -> set[str]:
    return {".".join(key.path) for key in schema.all_keys(type(service)) if "[]" not in key.path}


def test_every_port_is_declared(service: Service) -> None:
    ports = {key for key in keys(service) if key.lower().endswith("port") or key.startswith("ports.")}
    assert set(service.values(*service.PORTS)) == ports


def test_every_image_is_declared(service: Service) -> None:
    images = {key for key in keys(service) if key.lower().endswith("image")}
    assert set(service.values(*service.IMAGES)) == images


def test_services_with_a_quorum_name_their_voters(service: Service) -> None:
    assert bool(service.voters) == bool(service.VOTERS)
