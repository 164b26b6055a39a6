"""Manages a registered SSH key, which is found by its text, adopted if it is ours, and otherwise registered.

The API refuses a duplicate key in an account, so the text is the identity. Label and notes change in place.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from pulumi.dynamic import (
    CheckFailure,
    CheckResult,
    CreateResult,
    DiffResult,
    ReadResult,
    UpdateResult,
)

from providers.softlayer import values
from providers.softlayer.client import Api
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.errors import InputError, NotFoundError, OwnershipError
from providers.softlayer.free_objects import find_or_create
from providers.softlayer.guest_inputs import endpoint_problem, text_problem
from providers.stateless import gone, holds_unknown, without_provider

_MASK = "id,label,key,fingerprint,notes"
_PUBLIC_KEY = re.compile(
    r"(ssh-(rsa|ed25519|dss)|ecdsa-sha2-nistp(256|384|521)) (?P<body>[A-Za-z0-9+/]+={0,3})(\s.*)?"
)
_FIELDS = ("endpoint", "label", "public_key", "notes")


@dataclass(frozen=True, kw_only=True)
class KeyInputs:
    """A declared key."""

    endpoint: str
    label: str
    public_key: str
    notes: str = ""

    @classmethod
    def from_props(cls, props: Mapping[str, Any]) -> KeyInputs:
        """Parse Pulumi properties. Raises InputError."""
        try:
            return cls(**{field: values.text(props.get(field)).strip() for field in _FIELDS})
        except ValueError as exc:
            message = f"SSH key {props.get('label')}: an input {exc}"
            raise InputError(message) from exc

    @property
    def subject(self) -> str:
        """Return the key's name in messages."""
        return f"SSH key {self.label}"

    def to_props(self) -> dict[str, Any]:
        return {field: getattr(self, field) for field in _FIELDS}


def key_text(public_key: str) -> str:
    """Return what makes two keys the same: type and body, without the comment."""
    return " ".join(public_key.split()[:2])


def problems(props: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return all validation errors as (field, message); unknown values are skipped."""
    rules = {
        "endpoint": endpoint_problem,
        "label": text_problem,
        "notes": text_problem,
        "public_key": _public_key_problem,
    }
    found: list[tuple[str, str]] = []
    for field, rule in rules.items():
        raw = props.get(field)
        if holds_unknown(raw) or (raw is None and field == "notes"):
            continue
        if not isinstance(raw, str) or (not raw.strip() and field != "notes"):
            found.append((field, "is required and has to be text"))
        elif problem := rule(values.text(raw).strip()):
            found.append((field, problem))
    return found


def _public_key_problem(value: str) -> str | None:
    if "PRIVATE KEY" in value:
        return "is a private key: give the public one, the line of the .pub file"
    return (
        None
        if _PUBLIC_KEY.fullmatch(value)
        else "has to be one OpenSSH public key line, such as ssh-ed25519 AAAA…"
    )


class SshKeyProvider(CloudProvider):
    """Manages an SSH key. It is stateless except for the config's `cloud` object."""

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse anything but a public key. Makes no API call."""
        return CheckResult(
            without_provider(news), [CheckFailure(field, reason) for field, reason in problems(news)]
        )

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Replace the key if its text has changed, and update its label and notes.

        Unknown values never replace it.
        """
        unknown = any(holds_unknown(_news.get(field)) for field in _FIELDS)
        changed = [
            field
            for field in _FIELDS
            if not holds_unknown(_news.get(field)) and _comparable(field, _olds) != _comparable(field, _news)
        ]
        replaces = [field for field in changed if field == "public_key"]
        return DiffResult(changes=bool(changed) or (None if unknown else False), replaces=replaces)

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Register the key, or adopt it when the account has it under this stack's label or notes."""
        wanted = KeyInputs.from_props(props)
        api = self.connect(props, wanted.subject)
        found = _register(api, wanted)
        _ensure_ours(found, wanted)
        _align(api, found, wanted)
        return CreateResult(str(int(found["id"])), {**wanted.to_props(), **_outputs(found)})

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Return the key as it is; an empty id when it is gone."""
        declared = KeyInputs.from_props(props)
        key = _read(self.connect(props, declared.subject), int(id_))
        if key is None:
            return gone()
        same = key_text(str(key.get("key") or "")) == key_text(declared.public_key)
        inputs = KeyInputs(
            endpoint=declared.endpoint,
            label=str(key.get("label") or ""),
            public_key=declared.public_key if same else str(key.get("key") or ""),
            notes=str(key.get("notes") or ""),
        ).to_props()
        return ReadResult(id_, {**inputs, **_outputs(key)}, dict(inputs))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Set label and notes."""
        wanted = KeyInputs.from_props(_news)
        api = self.connect(_news, wanted.subject)
        key = _read(api, int(_id))
        if key is None:
            message = (
                f"{wanted.subject}: id {_id} does not exist any more: run `galera-swarm refresh`, then"
                " `galera-swarm up`"
            )
            raise NotFoundError(message)
        _align(api, key, wanted)
        return UpdateResult({**wanted.to_props(), **_outputs(key)})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Remove the key, if its id still holds the declared text. Succeeds if it is already gone."""
        declared = KeyInputs.from_props(_props)
        api = self.connect(_props, declared.subject)
        key = _read(api, int(_id))
        if key is None:
            return
        if key_text(str(key.get("key") or "")) != key_text(declared.public_key):
            message = (
                f"{declared.subject}: id {_id} holds another key now and is left alone: `pulumi state "
                "delete` forgets it"
            )
            raise OwnershipError(message)
        try:
            api.call("removing it", "Security_Ssh_Key", "deleteObject", id=int(_id))
        except NotFoundError:
            return


def _comparable(field: str, props: Mapping[str, Any]) -> str:
    value = values.text(props.get(field)).strip()
    return key_text(value) if field == "public_key" else value


def _outputs(key: Mapping[str, Any]) -> dict[str, Any]:
    return {"key_id": int(key["id"]), "fingerprint": str(key.get("fingerprint") or "")}


def _find(api: Api, wanted: KeyInputs) -> dict[str, Any] | None:
    """Return the account's key of that text."""
    keys = api.listing("looking it up", "Account", "getSshKeys", mask=_MASK, filters=None)
    text = key_text(wanted.public_key)
    return next((key for key in keys if key_text(str(key.get("key") or "")) == text), None)


def _read(api: Api, key_id: int) -> dict[str, Any] | None:
    """Return the account's key of that id; None only when the API says that there is none."""
    return api.found("reading it", "Security_Ssh_Key", key_id, mask=_MASK)


def _register(api: Api, wanted: KeyInputs) -> dict[str, Any]:
    """Return the account's key of that text, registered where there is none."""
    template = {"key": wanted.public_key, "label": wanted.label, "notes": wanted.notes}
    service = "Security_Ssh_Key"
    return find_or_create(api, "registering it", service, lambda: _find(api, wanted), lambda: template)


def _ensure_ours(key: Mapping[str, Any], wanted: KeyInputs) -> None:
    """Adopt only a key that carries this stack's label or notes."""
    ours = key.get("label") == wanted.label or (wanted.notes and key.get("notes") == wanted.notes)
    if not ours:
        message = (
            f"{wanted.subject}: the account already has this key as '{key.get('label')}' (id "
            f"{key.get('id')}), which is not this stack's: use another key pair, or `slcli sshkey edit "
            f"{key.get('id')} --label {wanted.label}` to hand it over"
        )
        raise OwnershipError(message)


def _align(api: Api, key: Mapping[str, Any], wanted: KeyInputs) -> None:
    """Set label and notes where they differ."""
    changed = {
        field: value
        for field, value in (("label", wanted.label), ("notes", wanted.notes))
        if str(key.get(field) or "") != value
    }
    if changed:
        api.call("labelling it", "Security_Ssh_Key", "editObject", changed, id=int(key["id"]))
