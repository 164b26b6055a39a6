"""Implements `galera-swarm config set` and `config get`, on the stack file `Pulumi.<stack>.yaml`.

Pulumi edits the file, which keeps its comments, and encrypts secrets. It works on a draft that replaces the
stack file only when the new value is valid.
"""

import difflib
import json
import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from getpass import getpass
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

from galera_swarm.cli.client.pulumi import pulumi
from galera_swarm.cli.operations.deploy.engine_run import EngineStack
from galera_swarm.cli.operations.deploy.stack_config import effective_config, save, without_unused_encryption
from galera_swarm.cli.operations.errors import OperationError
from galera_swarm.settings import schema, stack_file
from galera_swarm.settings.problems import NAMESPACE, covers, join
from galera_swarm.settings.shape import read_shape
from galera_swarm.stack_yaml import engine_yaml
from galera_swarm.workstation.checkout import stack_config
from galera_swarm.workstation.install.steps import perform
from galera_swarm.workstation.setup import chosen

KeyPath = tuple[str | int, ...]
_STEP = re.compile(r'\[(\d+)\]|\["([^"]*)"\]|([^.\[\]]+)')


def get_value(stack: str, key: str, *, decrypt: bool) -> str:
    """Return the key's value in the stack file, or else its default. Raises OperationError."""
    path = _path(key)
    raw = stack_file.read(stack_config(stack))
    value = _at(raw, path)
    if value is None:
        value = _at(read_shape(_masked(raw, "")).config.model_dump(mode="json", by_alias=True), path)
        if value is None:
            message = f"{key} is not set, and has no fixed default"
            raise OperationError(message)
    elif decrypt and value != _masked(value, ""):
        with _draft(stack, with_secrets=True) as (_, run):
            return run("get", "--path", f"{NAMESPACE}:{join(path)}").removesuffix("\n")
    value = _masked(value, "[secret]")
    return value if isinstance(value, str) else json.dumps(value)


def set_value(stack: str, key: str, text: str | None, *, secret: bool) -> str:
    """Set the key to `text`, or to stdin without it, and report how it was stored.

    On OperationError, nothing has changed.
    """
    path = _path(key)
    if text is None:
        text = getpass(f"{key}: ") if sys.stdin.isatty() else _piped(key).removesuffix("\n")
    leaves = list(_leaves(path, _parsed(path, text)))
    secrets = {at for at, _ in leaves if secret or schema.secret_at(at)}
    before = stack_file.read(stack_config(stack))
    with _draft(stack, with_secrets=bool(secrets)) as (draft, run):
        if isinstance(_at(before, path), dict | list) and leaves[0][0] != path:
            _clear(run, path, _at(before, path))
        for at, value in leaves:
            how = ["--secret"] if at in secrets else _typing(value)
            written = value if isinstance(value, str) else json.dumps(value)
            run("set", "--path", *how, f"{NAMESPACE}:{join(at)}", stdin=f"{written}\n")
        shape = read_shape(_masked(stack_file.read(draft), "x"))
        wrong = [problem for problem in shape.problems if covers(join(path), problem.key) and not secrets]
        if wrong:
            message = "\n".join([*map(str, wrong), "the stack file was not changed"])
            raise OperationError(message)
        save(stack, without_unused_encryption(draft.read_text("utf-8"), stack))
    return "set and encrypted" if secrets else "set"


def _piped(key: str) -> str:
    """Return the text on stdin."""
    try:
        return sys.stdin.buffer.read().decode("utf-8-sig")
    except UnicodeDecodeError as exc:
        is_pem = key.startswith("database.tls.")
        fix = "convert a .pfx or DER file to PEM (docs/how-to/tls.md)" if is_pem else "save it as UTF-8"
        message = f"the input for {key} is not UTF-8 text: {fix}"
        raise OperationError(message) from exc


def _path(key: str) -> KeyPath:
    steps = _STEP.findall(key.removeprefix(f"{NAMESPACE}:"))
    path = tuple(int(index) if index else quoted or name for index, quoted, name in steps)
    if not path or schema.annotation_at(path) is None:
        known = [".".join(entry.path).replace(".[]", "[0]") for entry in schema.all_keys()]
        hint = "".join(f"; did you mean {near}?" for near in difflib.get_close_matches(key, known, n=1))
        message = f"there is no key {key}{hint or '; docs/reference/configuration.md lists them'}"
        raise OperationError(message)
    return path


def _parsed(path: KeyPath, text: str) -> Any:
    """Parse a value for the key at `path`.

    Text stays text, even if it looks like a number. Values of other keys are YAML.
    """
    annotation = schema.annotation_at(path)
    is_nested = schema.is_section(annotation) or schema.inner(annotation) is not None
    if not is_nested and annotation not in (int, bool):
        return text
    try:
        value = engine_yaml.load(text)
    except yaml.YAMLError:
        value = None
    if isinstance(value, str) and path == ("database", "replicateFrom", "host"):
        return value
    is_valid = isinstance(value, dict | list) and value if is_nested else type(value) is annotation
    if not is_valid:
        message = f"{join(path)} must be {schema.expected(annotation, schema.field_at(path))}"
        raise OperationError(message + ", in YAML and not empty, such as [a, b] or {a: b}" * is_nested)
    return value


def _typing(value: Any) -> list[str]:
    """Return the options that make Pulumi store a value unchanged.

    Pulumi guesses the type of a plain value, and takes only one of these two options.
    """
    looks_typed = isinstance(value, str) and re.fullmatch(r"[-+]?\d+|true|false", value, re.IGNORECASE)
    return ["--type", "string"] if looks_typed else ["--plaintext"]


def _leaves(path: KeyPath, value: Any) -> Iterator[tuple[KeyPath, Any]]:
    if isinstance(value, dict | list):
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _leaves((*path, step), item)
    else:
        yield path, value


def _clear(run: Callable[..., str], path: KeyPath, old: Any) -> None:
    """Remove a list or mapping. An item of a list is only emptied, so that the others keep their places."""
    for at in [(*path, name) for name in old] if isinstance(path[-1], int) else [path]:
        run("rm", "--path", f"{NAMESPACE}:{join(at)}")


def _at(value: Any, path: KeyPath) -> Any:
    for step in path:
        try:
            value = value[step]
        except LookupError, TypeError:
            return None
    return value


def _masked(value: Any, mask: str) -> Any:
    """Return the value with `mask` in place of everything that is encrypted."""
    if isinstance(value, dict):
        return mask if set(value) == {"secure"} else {key: _masked(item, mask) for key, item in value.items()}
    return [_masked(item, mask) for item in value] if isinstance(value, list) else value


@contextmanager
def _draft(name: str, *, with_secrets: bool) -> Iterator[tuple[Path, Callable[..., str]]]:
    """Yield a copy of the stack file, and a function that runs `pulumi config` on it.

    Pulumi edits only the file of a stack that exists. A scratch stack is used unless the backend encrypts.
    """
    perform(chosen("engine", name))
    stack = EngineStack.open(name)
    with tempfile.TemporaryDirectory() as directory:
        draft = Path(directory) / "draft.yaml"
        draft.write_text(effective_config(name).read_text("utf-8"), "utf-8")
        environment = dict(stack.environment)
        if with_secrets and not stack.in_checkout:
            stack.ensure()
            draft.write_text(effective_config(name).read_text("utf-8"), "utf-8")
            where = ["--stack", name]
        else:
            environment["PULUMI_BACKEND_URL"] = f"file://{directory}"
            environment |= {} if stack.in_checkout else {"PULUMI_CONFIG_PASSPHRASE": ""}
            (Path(directory) / "Pulumi.yaml").write_text(f"name: {NAMESPACE}\nruntime: python\n")
            where = ["--cwd", directory, "--stack", "draft"]
            pulumi(environment, "stack", "init", "--no-select", *where)

        def run(*words: str, stdin: str | None = None) -> str:
            return pulumi(environment, "config", *words, *where, "--config-file", str(draft), stdin=stdin)

        yield draft, run
