"""A valid configuration, and helpers that introduce mistakes into it."""

import copy
import itertools
import re
from collections.abc import Callable, Mapping
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from components.galera.timeouts import galera_environment
from galera_swarm.settings import Problem, Settings, my_cnf, parse
from galera_swarm.settings.model.database import Database

SOUND: Mapping[str, Any] = {
    "cloud": {
        "endpoint": "https://api.softlayer.com/xmlrpc/v3.1",
        "username": "operator",
        "apiKey": "k3y-of-the-operator",
    },
    "servers": {
        "domain": "db.example.com",
        "datacenter": "tor01",
    },
    "database": {
        "databases": [{"name": "shop"}, {"name": "blog", "charset": "latin1"}],
        "users": [
            {"name": "shop", "grants": [{"on": "shop.*", "privileges": ["SELECT"]}]},
            {"name": "reader", "host": "10.%", "grants": [{"on": "blog.posts", "privileges": ["SELECT"]}]},
        ],
    },
}

#: A day on which every release series was still maintained. End-of-life has its own tests.
TODAY = date(2022, 1, 1)

MISSING = object()
"""As a value, removes the key."""

WAN_ENVIRONMENT = galera_environment(Database(), wan=True)


def spoil(changes: Mapping[str, Any], base: Mapping[str, Any] = SOUND) -> dict[str, Any]:
    """Return a copy of a configuration with other values at some paths (`database.users[0].host`)."""
    raw: dict[str, Any] = copy.deepcopy(dict(base))
    for path, value in changes.items():
        steps = [int(step) if step.isdigit() else step for step in re.split(r"[.\[\]]+", path) if step]
        holder: Any = raw
        for step, following in itertools.pairwise(steps):
            if isinstance(holder, dict):
                holder = holder.setdefault(step, [] if isinstance(following, int) else {})
            else:
                holder = holder[step]
        if value is MISSING:
            holder.pop(steps[-1], None)
        elif isinstance(holder, list) and steps[-1] == len(holder):
            holder.append(value)
        else:
            holder[steps[-1]] = value
    return raw


def problems_of(raw: Mapping[str, Any], root: Path = Path("/nowhere"), **options: Any) -> list[Problem]:
    """Return all problems of a configuration, including warnings."""
    outcome = parse(raw, "dev", root, **{"today": TODAY, **options})
    return list(outcome.warnings) if isinstance(outcome, Settings) else outcome


def sound(raw: Mapping[str, Any] = SOUND, root: Path = Path("/nowhere"), **options: Any) -> Settings:
    """Return the settings of a configuration that must be valid."""
    outcome = parse(raw, "dev", root, **{"today": TODAY, **options})
    assert isinstance(outcome, Settings), "\n".join(str(problem) for problem in outcome)
    return outcome


#: A test id, the changes to the valid configuration, the key that is reported, and a part of the message.
Refused = list[tuple[str, dict[str, Any], str, str]]


def each_refused(cases: Refused) -> Callable[..., None]:
    """Build a parametrized test that each of these mistakes is refused."""

    @pytest.mark.parametrize(
        ("changes", "key", "words"), [case[1:] for case in cases], ids=[case[0] for case in cases]
    )
    def test(tmp_path: Path, changes: dict[str, Any], key: str, words: str) -> None:
        assert_refused(changes, key, words, tmp_path)

    return test


def severity_of(problem: Problem) -> str:
    """Return the word by which tables of cases expect a problem."""
    return "warning" if problem.is_warning else "error"


def malformed(option_file: str) -> list[str]:
    """Return the faults of an option file's syntax, whichever options it sets."""
    return [fault.text for fault in my_cnf.faults(option_file) if "which is not allowed" not in fault.text]


def assert_refused(changes: Mapping[str, Any], key: str, words: str, root: Path) -> None:
    """Assert that these changes cause exactly one error, at this key, with these words."""
    found = problems_of(spoil(changes), root)
    matching = [problem for problem in found if problem.key == key and words in problem.text]
    assert matching, [str(problem) for problem in found]
    assert not matching[0].is_warning
    assert "geheim" not in "\n".join(str(problem) for problem in found)
    # A mistake is reported once, without follow-up errors.
    assert len([problem for problem in found if not problem.is_warning]) == 1, list(map(str, found))


THREE = ["tor01", "mon01", "wdc04"]
NUMBERS = {"tor01": 25, "mon01": 48, "wdc04": 94}

NO_BACKUPS = {"backup.enabled": False}
BALANCER = {"loadBalancer.enabled": True}
NO_BALANCER = {"database.writers": "all", "loadBalancer.enabled": False}
SITE = {
    **BALANCER,
    "wordpress.enabled": True,
    "wordpress.adminEmail": "a@example.com",
    "wordpress.uploads.kind": "volume",
}
