"""Parses the raw stack configuration into `Settings`, or into the list of all its problems.

load.py calls it inside Pulumi, and validation.py outside. It validates the types (`read_shape`), fills unset
keys with their deployed values (the `kept` functions and `settled`), and then runs the checks.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Any

from galera_swarm.settings import (
    changes,
    checks,
    datacenters,
    default_backup,
    default_tls,
    existing,
    running,
    sizing,
    spread,
    writers,
)
from galera_swarm.settings.model import Settings, StackConfig
from galera_swarm.settings.model.cloud import API_KEY_VARIABLE, USERNAME_VARIABLE
from galera_swarm.settings.problems import Problem, covers, join
from galera_swarm.settings.shape import read_shape


def parse(
    raw: Mapping[str, Any],
    stack: str,
    root: Path,
    *,
    environ: Mapping[str, str] | None = None,
    secret_keys: Collection[str] | None = None,
    extra_checks: Sequence[checks.Check] = (),
    images: running.Images | None = None,
    tls: default_tls.MemberTls | None = None,
    prometheus: str | None = None,
    records: existing.Records | None = None,
    unaware: bool = False,
    fixed: bool = False,
    sizes: tuple[int, int] = (0, 0),
    bootstrapped: bool = False,
    in_group: Mapping[str, bool] | None = None,
    ports: writers.Deployed | None = None,
    today: date | None = None,
) -> Settings | list[Problem]:
    """Validate a whole configuration, reading nothing but the files that it names.

    raw: the sections by name, as in `Pulumi.<stack>.yaml` without the namespace. A value that is still
    encrypted (`{"secure": ...}`) counts as set. environ: may hold the cloud credentials. secret_keys: the
    keys or sections that are encrypted in the file; if given, a plaintext secret is a problem (unless the
    endpoint is local). extra_checks: checks that may use the network; each runs only if its keys are valid.
    The rest describes the deployed stack, whose values apply where the configuration sets none: its `images`
    (`running.py`), its members' `tls` (`default_tls.py`), the server of `prometheus`, the `records` of
    existing servers, whether members run without segments (`unaware`) or derived sizes (`fixed`), and
    whether the cluster is `bootstrapped`.
    in_group: whether each ordered server is in a placement group (`spread.py`).
    sizes: the members' buffer pool and connection limit (`sizing.py`).
    ports: who publishes the SQL ports (`writers.py`).
    """
    given, encrypted = _plain_values(raw)
    from_environment = _take_credentials(given, environ or {}, encrypted)
    shape = read_shape(given)
    ports = ports or writers.Deployed()
    config = existing.in_order(spread.settled(shape.config, in_group or {}), records or {})
    image = running.kept(config, images or {})[0].database.effective_image
    config, kept = running.kept(writers.settled(config, ports, image), images or {})
    config = default_tls.settled(running.kept_in_place(config, prometheus), tls)
    config = sizing.kept(datacenters.kept(config, unaware=unaware), fixed=fixed, sizes=sizes)
    context = checks.Context(
        config=config,
        stack=stack,
        root=root,
        secret_keys=None if secret_keys is None else {*secret_keys, *from_environment},
        running=images,
        running_tls=tls,
        kept_unaware=unaware and shape.config.database.datacenter_aware is None,
        is_bootstrapped=bootstrapped,
        listed=shape.config.servers.existing or (),
        given_server_keys=frozenset(shape.config.servers.model_fields_set),
        records=records or {},
        deployed=ports,
        today=today or date.today(),
    )
    # These keys have no usable value, so a check that reads one is skipped.
    unsure = {*shape.unsure, *encrypted}
    if "servers.existing" in unsure:
        unsure |= {"cloud", "servers"}
    context, problems, obstacles = default_backup.settled(
        context, given.get("backup"), lambda trial: shape.problems + checks.run(trial, unsure)
    )
    wrong = {problem.key for problem in problems if not problem.is_warning}
    problems += checks.run(context, unsure | wrong, extra_checks)
    problems = _reported(problems, encrypted) + _reported(obstacles, encrypted)
    if any(not problem.is_warning for problem in problems):
        return problems
    note = running.upgrade_note(kept)
    return Settings(
        stack=stack,
        root=root,
        config=context.config,
        warnings=tuple(problems),
        note=note,
        records=records or {},
        given=changes.record(_recorded_keys(shape.config, context.config), secret_keys or ()),
    )


def _recorded_keys(written: StackConfig, config: StackConfig) -> dict[str, Any]:
    """Return the keys that are set, and the defaults that change a running stack, so a preview names them."""
    keys = written.model_dump(by_alias=True, exclude_unset=True)
    for section, key, value in (
        ("backup", "enabled", config.backup.enabled),
        ("database", "writers", config.is_single_writer and "one"),
        ("loadBalancer", "enabled", config.load_balancer.enabled),
        ("loadBalancer", "clientAddress", config.load_balancer.client_address),
    ):
        if value:
            keys.setdefault(section, {})[key] = value
    return keys


def _reported(problems: Sequence[Problem], encrypted: Collection[str]) -> list[Problem]:
    """Return the problems in the order of the sections, except those of encrypted keys."""
    problems = [problem for problem in problems if not any(covers(key, problem.key) for key in encrypted)]
    order = [*StackConfig.model_fields]
    return sorted(problems, key=lambda problem: _position(order, problem.key))


def _position(order: list[str], key: str) -> int:
    section = key.split(".")[0]
    return order.index(section) if section in order else len(order)


def _plain_values(raw: Mapping[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Return the configuration without null and encrypted values, and the keys of the encrypted ones."""
    given: dict[str, Any] = {}
    encrypted: list[str] = []
    for section, value in raw.items():
        _without_nulls_and_ciphers(given, section, value, (section,), encrypted)
    return given, encrypted


def _without_nulls_and_ciphers(
    into: Any, step: str | int, value: Any, path: tuple[str | int, ...], encrypted: list[str]
) -> None:
    """Copy `value` to `into[step]` without nulls and ciphertexts. List the latter's keys in `encrypted`."""
    if isinstance(value, Mapping):
        if set(value) == {"secure"} and isinstance(value["secure"], str):
            encrypted.append(join(path))
            return
        copied: Any = {}
        for name, item in value.items():
            _without_nulls_and_ciphers(copied, str(name), item, (*path, str(name)), encrypted)
    elif isinstance(value, list | tuple):
        copied = [None] * len(value)
        for index, item in enumerate(value):
            _without_nulls_and_ciphers(copied, index, item, (*path, index), encrypted)
    elif value is None:
        return
    else:
        copied = value
    into[step] = copied


def _take_credentials(
    given: dict[str, Any], environ: Mapping[str, str], encrypted: Collection[str]
) -> set[str]:
    """Fill in missing credentials from the environment, and return the keys that came from there."""
    cloud = given.setdefault("cloud", {})
    taken: set[str] = set()
    for name, variable in (("username", USERNAME_VARIABLE), ("apiKey", API_KEY_VARIABLE)):
        key = f"cloud.{name}"
        if isinstance(cloud, dict) and name not in cloud and key not in encrypted and environ.get(variable):
            cloud[name] = environ[variable]
            taken.add(key)
    return taken
