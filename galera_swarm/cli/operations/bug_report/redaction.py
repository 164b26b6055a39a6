"""Finds a stack's secrets, and removes them from the texts of a bug report (`galera-swarm report`)."""

import base64
import json
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any
from urllib.parse import quote, urlsplit

from galera_swarm.settings import schema
from galera_swarm.settings.problems import covers, join

MASK = "[secret]"
#: The key by which Pulumi marks a secret in an exported state.
_MARK = "4dabf18193072939515e22adb298388d"
#: Pulumi marks whole objects, with ports and user names in them. Generated secrets are longer than this.
_SHORTEST_GENERATED = 12
#: Free text that galera-swarm does not read, and that often holds credentials.
_OPAQUE = ("userData", "postInstallUri", "extraConfig")
_QUOTED = r"""'(?:[^'\\\n]|\\.|'')*'?|"(?:[^"\\\n]|\\.)*"?"""
#: Secrets that the stack does not know: in an option file, in a logged statement, in a URL.
_BEFORE_QUOTED = (
    # A statement may have several lines, and a log begins each with a time and the name of the task.
    r"""\bidentified\s[^'"]{0,300}?\b(?:by|as|using)\b[^'"]{0,300}""",
    r"""\bpassword\s*\([^'")]{0,300}""",
    r"""\bset\s+password\s+for\s[^=]{0,300}=[^'"]{0,300}""",
)
_PATTERNS = (
    re.compile(r"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----).*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)"),
    re.compile(rf"(?i)({'|'.join(_BEFORE_QUOTED)})(?:{_QUOTED})"),
    re.compile(rf"(?i)((?:password|passwd|\bpwd|sst.auth|secret|token)\w*[ \t]*=[ \t]*)(?:{_QUOTED}|\S+)"),
    re.compile(r"(://)[^/\s@:]*:[^/\s]+(?=@)"),
)


def masked_config(config: Mapping[str, Any], encrypted: Collection[str]) -> tuple[Any, set[str]]:
    """Return the decrypted configuration with its secrets masked, and those secrets.

    encrypted: stack file keys.
    """
    found: set[str] = set()

    def masked(value: Any, path: tuple[str | int, ...]) -> Any:
        if isinstance(value, dict):
            return {name: masked(item, (*path, name)) for name, item in value.items()}
        if isinstance(value, list):
            return [masked(item, (*path, index)) for index, item in enumerate(value)]
        # A misspelt key, or text in the place of a section, may be meant as a secret.
        expected = schema.annotation_at(path)
        is_suspect = isinstance(value, str) and (expected is None or schema.is_section(expected))
        is_encrypted = any(covers(key, join(path)) for key in encrypted)
        if value is None or not (schema.secret_at(path) or is_suspect or is_encrypted or path[-1] in _OPAQUE):
            return value
        found.add(str(value))
        return MASK

    return masked(dict(config), ()), found


def secrets_of_state(resources: Iterable[Mapping[str, Any]], config: object) -> set[str]:
    """Return the texts that occur only encrypted in resources that were exported with their secrets.

    config: as `masked_config` returns it. What it shows is no secret.
    """
    hidden, plain = set[str](), set[str]()
    for text, is_secret in _texts([*resources, config], is_secret=False):
        (hidden if is_secret else plain).add(text)
    return {text for text in hidden - plain if len(text) >= _SHORTEST_GENERATED}


def _texts(value: Any, *, is_secret: bool) -> Iterator[tuple[str, bool]]:
    if isinstance(value, dict) and _MARK in value:
        inside = json.loads(value["plaintext"]) if "plaintext" in value else value.get("value")
        yield from _texts(inside, is_secret=True)
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts(item, is_secret=is_secret)
    elif isinstance(value, str):
        yield value, is_secret


class Redactor:
    """Replaces the secrets that it was given, also escaped or encoded, and whatever looks like one."""

    def __init__(self, secrets: Iterable[str]) -> None:
        forms = {form for secret in secrets for form in _forms(secret.strip()) if form}
        self._forms = sorted(forms, key=len, reverse=True)

    def text(self, text: str) -> str:
        """Return the text with its secrets masked."""
        for form in self._forms:
            text = text.replace(form, MASK)
        for pattern in _PATTERNS:
            text = pattern.sub(rf"\1{MASK}", text)
        return text

    def data(self, value: Any) -> Any:
        """Return a JSON value with the secrets in all of its strings masked."""
        if isinstance(value, dict):
            return {name: self.data(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self.data(item) for item in value]
        return self.text(value) if isinstance(value, str) else value


def _forms(secret: str) -> Iterator[str]:
    """Yield the ways in which a secret may appear: plain, escaped, encoded, or as parts of a key or URL."""
    yield from (secret, json.dumps(secret)[1:-1], json.dumps(secret, ensure_ascii=False)[1:-1])
    yield from (
        quote(secret, safe="", errors="replace"),
        base64.b64encode(secret.encode(errors="replace")).decode(),
    )
    doubled = secret.replace("\\", "\\\\")
    yield from (doubled.replace("'", "\\'"), doubled.replace("'", "''"), secret.replace("'", "''"))
    # A log has each line of a key behind a time stamp.
    without_certificates = re.sub(r"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", "", secret)
    yield from re.findall(r"(?m)^[A-Za-z0-9+/=]{16,}(?=\r?$)", without_certificates)
    if re.match(r"https?://[\w.:@-]+/", secret):
        parts = urlsplit(secret)
        yield from (part for part in re.split("[/&=]", f"{parts.path}/{parts.query}") if len(part) >= 16)
