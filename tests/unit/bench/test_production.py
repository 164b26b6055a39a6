"""The production profile's members have a new stack's settings, and its stack suits every release."""

from pathlib import Path

import pytest

from bench import production
from galera_swarm.settings import Settings, parse
from tests.e2e.galera_service import default_cluster, members
from tests.e2e.stack import ROOT


def test_plain_members_have_the_defaults_of_the_stack(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(members, "docker", lambda *_, **__: "")
    monkeypatch.setattr(default_cluster, "build_image", lambda _: None)
    monkeypatch.setattr(production, "CACHE", tmp_path)
    stack = parse(production.example(), "dev", ROOT)
    assert isinstance(stack, Settings)
    tls = stack.database.tls

    with production.plain_members() as made:
        assert made.image == stack.database.effective_image
        assert stack.my_cnf in (made.scratch / "user.cnf").read_text()
        assert ("GALERA_WRITERS=one" in made.settings) is stack.config.is_single_writer
        assert {f"GALERA_TLS_CLIENTS={tls.clients}", f"GALERA_TLS_MEMBERS={tls.members}"} <= {*made.settings}
        assert {*members.DEFAULT_TIMEOUTS} <= {*made.settings}


def test_a_release_gets_load_balancers_though_they_were_not_its_default() -> None:
    assert production.example()["loadBalancer"]["enabled"]
