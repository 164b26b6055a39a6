"""Tests what the plugin records, against the published schema as the installed SDK carries it."""

import inspect
import typing
from collections.abc import Mapping, Sequence
from enum import Enum
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest
from pulumi import _types as sdk
from pulumi_command import local, remote

from galera_swarm.workstation.plugins.command import schema
from galera_swarm.workstation.plugins.command.cancellation import Cancellation
from galera_swarm.workstation.plugins.command.resources import RESOURCES, Operation
from galera_swarm.workstation.plugins.command.schema import INPUTS, Input, recorded
from galera_swarm.workstation.plugins.command.values import (
    ASSET,
    SIGNATURE,
    UNKNOWN,
    Properties,
    reveal,
    secret,
)

ARGUMENTS: dict[str, type] = {
    "command:local:Command": local.CommandArgs,
    "command:remote:Command": remote.CommandArgs,
    "command:remote:CopyToRemote": remote.CopyToRemoteArgs,
    "command:remote:CopyFile": remote.CopyFileArgs,
}
CLASSES: dict[str, type] = {
    "command:local:Command": local.Command,
    "command:remote:Command": remote.Command,
    "command:remote:CopyToRemote": remote.CopyToRemote,
    "command:remote:CopyFile": remote.CopyFile,
}
CONNECTION = INPUTS["command:remote:Command"]["connection"]


def json_type(annotation: Any) -> type | None:
    """Return how a value of the SDK's type arrives at the plugin."""
    origin = typing.get_origin(annotation) or annotation
    if origin in (int, float):
        return float
    if origin in (str, bool):
        return typing.cast("type", origin)
    if isinstance(origin, type) and issubclass(origin, Enum):
        return str
    if isinstance(origin, type) and issubclass(origin, Sequence):
        return list
    if isinstance(origin, type) and (issubclass(origin, Mapping) or hasattr(origin, "_pulumi_type")):
        return dict
    return dict if str(origin).endswith("ConnectionArgs'>") else None


def published(arguments: type) -> dict[str, tuple[type | None, bool]]:
    """Return the type of each input, and whether it is required."""
    names = sdk.input_type_py_to_pulumi_names(arguments)
    required = {
        names[name]
        for name, parameter in inspect.signature(arguments).parameters.items()
        if parameter.default is inspect.Parameter.empty
    }
    types = sdk.input_type_types(arguments)
    return {name: (json_type(annotation), name in required) for name, annotation in types.items()}


def known(fields: Mapping[str, Input]) -> dict[str, tuple[type | None, bool]]:
    return {name: (field.type, field.required) for name, field in fields.items()}


def test_the_table_follows_the_installed_version() -> None:
    """Another version may have other defaults and secrets: read its source, then change `schema.VERSION`."""
    assert version("pulumi_command") == schema.VERSION


@pytest.mark.parametrize("token", ARGUMENTS)
def test_inputs_are_those_of_the_published_schema(token: str) -> None:
    assert known(INPUTS[token]) == published(ARGUMENTS[token])


def test_the_functions_inputs_are_those_of_the_published_schema() -> None:
    echoed = sdk.output_type_types(local.RunResult).keys() - {"stdout", "stderr", "assets", "archive"}
    assert INPUTS["command:local:run"].keys() == echoed


def test_the_connection_is_that_of_the_published_schema() -> None:
    assert known(CONNECTION.fields) == published(remote.ConnectionArgs)
    assert known(CONNECTION.fields["proxy"].fields) == published(remote.ProxyConnectionArgs)


@pytest.mark.parametrize("more", [{}, {"user": "u", "port": 2222.0, "dialErrorLimit": 0.0, "hostKey": "k"}])
def test_recorded_defaults_are_the_published_ones(more: dict[str, Any]) -> None:
    """The SDK's classes fill them in; with a plain dict, the plugin has to."""
    names = sdk.input_type_py_to_pulumi_names(remote.ConnectionArgs)
    arguments = {name: more[wire] for name, wire in names.items() if wire in more}
    expected = sdk.input_type_to_dict(remote.ConnectionArgs(host="h", **arguments))
    expected["proxy"] = sdk.input_type_to_dict(remote.ProxyConnectionArgs(host="b", **arguments))
    given = {"connection": {"host": "h", **more, "proxy": {"host": "b", **more}}}
    assert reveal(recorded("command:remote:Command", given)) == {"connection": expected}


def test_a_connection_and_each_key_in_it_are_secrets_of_their_own() -> None:
    """The published plugin marks them so, and treats other marks as a change."""
    keys = {"password": "p", "privateKey": "k", "privateKeyPassword": "q"}
    marked = {name: secret(value) for name, value in keys.items()}
    defaults = schema.LOGIN_DEFAULTS
    given = {"host": "h", **keys, "proxy": {"host": "b", **keys}}
    expected = secret({**defaults, "host": "h", **marked, "proxy": {**defaults, "host": "b", **marked}})
    for connection in (given, secret(given), expected):
        assert recorded("command:remote:Command", {"connection": connection}) == {"connection": expected}


@pytest.mark.parametrize(
    "inputs", [{"connection": UNKNOWN}, {"connection": {"host": UNKNOWN, "proxy": UNKNOWN}}]
)
def test_what_is_not_known_yet_stays_so(inputs: Properties) -> None:
    connection = reveal(recorded("command:remote:Command", inputs))["connection"]
    assert connection == UNKNOWN or connection == schema.LOGIN_DEFAULTS | inputs["connection"]


@pytest.mark.parametrize("token", ARGUMENTS)
def test_a_state_has_exactly_the_published_properties(
    token: str, connection: dict[str, Any], tmp_path: Path
) -> None:
    """Where every input is given. A state with more or fewer is not clean under the published plugin."""
    (tmp_path / "a").write_text("1")
    values: Properties = {
        "connection": connection,
        "source": {SIGNATURE: ASSET, "text": "x"},
        "localPath": str(tmp_path / "a"),
        "remotePath": "/a",
        "dir": str(tmp_path),
        "interpreter": ["/bin/sh", "-c"],
        "environment": {"A": "1"},
        "triggers": ["1"],
        "addPreviousOutputInEnv": False,
        "assetPaths": ["*"],
        "archivePaths": ["*"],
        "logging": "none",
    }
    given = {name: values.get(name, "true") for name in INPUTS[token]}
    assert schema.problems(token, given) == {}
    operation = Operation(cancellation=Cancellation(), log=lambda _line: None)
    state = RESOURCES[token].create(recorded(token, given), operation)
    assert state.keys() == sdk.resource_types(CLASSES[token]).keys()
