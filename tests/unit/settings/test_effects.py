"""Every key says what changing it does to a running stack."""

from galera_swarm.settings import schema
from galera_swarm.settings.effects import RULES, effect_of

KEYS = [key.name for key in schema.all_keys() if not key.has_keys]


def test_every_key_declares_its_effect() -> None:
    assert [key for key in KEYS if effect_of(key) is None] == [], (
        "add these keys to galera_swarm/settings/effects.py"
    )


def test_only_keys_of_the_model_are_declared_and_each_once() -> None:
    declared = [key for rule in RULES for key in rule.keys]
    assert [key for key in declared if key not in KEYS or declared.count(key) > 1] == []
