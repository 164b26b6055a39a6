"""The configuration check for required keys.

The model gives them an empty default and the mark `required`, so that the other checks can still run.
"""

from collections.abc import Iterator, Mapping
from functools import cache

from pydantic import SecretStr

from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.model.cloud import API_KEY_VARIABLE, USERNAME_VARIABLE
from galera_swarm.settings.model.section import Section
from galera_swarm.settings.problems import Problem, join
from galera_swarm.settings.schema import all_keys

_HINTS = {
    "cloud.endpoint": "the URL of the SoftLayer API, such as https://api.softlayer.com/xmlrpc/v3.1",
    "cloud.username": f"the API user; set it here or as {USERNAME_VARIABLE} in the environment",
    "cloud.apiKey": (
        f"the API key; run `galera-swarm config set cloud.apiKey --secret`, or set {API_KEY_VARIABLE} in the"
        " environment"
    ),
    "servers.domain": "the domain of the servers' names, such as db.example.com",
    "database.replicateFrom.host": "the address at which the servers reach the source",
    "database.replicateFrom.user": "an account on the source (docs/reference/replication-sources.md)",
    "database.replicateFrom.password": "set it with `galera-swarm config set KEY --secret`",
    "database.replicateFrom.authority": (
        "the source's CA certificate in PEM; or `none`, if whoever can intercept the connection may have the"
        " password and all data"
    ),
    "on": "what the privileges are for, such as shop.*",
    "name": "a name",
    "port": "a port number, such as 443",
    "host": "the IP address or DNS name at which SSH answers",
}


def missing_keys(context: Context) -> Iterator[Problem]:
    """Report required keys that are missing or empty. Existing servers need no cloud and no domain."""
    if not context.listed:
        yield from _missing(context.config, ())
        return
    servers = context.config.servers.model_copy(update={"existing": tuple(context.listed)})
    for problem in _missing(context.config.model_copy(update={"servers": servers}), ()):
        if problem.key != "servers.domain" and not problem.key.startswith("cloud."):
            yield problem


def _missing(section: Section, path: tuple[str | int, ...]) -> Iterator[Problem]:
    for name, alias, is_required in _leads(type(section)):
        value, here = getattr(section, name), (*path, alias)
        if is_required and not _text(value):
            hint = _HINTS.get(join(here), _HINTS.get(alias, "a value"))
            yield Problem(key=join(here), text=f"is required: {hint}")
        for step, item in _items(value):
            yield from _missing(item, (*here, *step))


@cache
def _leads(section: type[Section]) -> list[tuple[str, str, bool]]:
    """Return the name, key and `required` of each field that is required, or has such a key within it."""
    keys = {key.path: key for key in all_keys(section)}
    leading = {path[0] for path, key in keys.items() if key.required}
    aliases = {name: field.alias or name for name, field in section.model_fields.items()}
    return [(name, alias, keys[alias,].required) for name, alias in aliases.items() if alias in leading]


def _text(value: object) -> str:
    return value.get_secret_value() if isinstance(value, SecretStr) else str(value or "")


def _items(value: object) -> Iterator[tuple[tuple[str | int, ...], Section]]:
    """Yield the sections within a field's value, each with its path below the field."""
    if isinstance(value, Section):
        yield (), value
    elif isinstance(value, tuple):
        yield from (((index,), item) for index, item in enumerate(value) if isinstance(item, Section))
    elif isinstance(value, Mapping):
        yield from (((str(name),), item) for name, item in value.items() if isinstance(item, Section))


CHECKS = (Check(reads=(), find=missing_keys),)
