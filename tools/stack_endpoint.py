"""Finds where a stack's servers come from in its file, without a YAML library: setup has not run yet."""

import codecs
import json
import re
from pathlib import Path

_CLOUD = r"(?:galera-swarm:(?:config:)?)?cloud"
_SERVERS = r"(?:galera-swarm:(?:config:)?)?servers"
#: What may contain any character: a comment, a block scalar with its key, or a quoted scalar.
_OPAQUE = re.compile(
    r"(?P<comment>(?:^|(?<=[ \t]))#.*)"
    r"|^(?P<key>(?P<indent>[ -]*)[^\s#][^\n#]*?:[ \t]+)[|>][-+\d]*[ \t]*(?:#.*)?$"
    r"(?P<block>(?:\n(?:(?P=indent) .*| *)$)*)"
    r"""|(?P<before>(?:^|[-:,\[{]|&[\w-]+)[ \t]*)(?P<quoted>"(?:[^"\\]|\\[\s\S])*"|'(?:[^']|'')*')""",
    re.MULTILINE,
)
_KEY = re.compile(r"(?<![^\s{,])(?:(\0\d+\0):|([^\s{},\0]+?):(?=\s|$))")
_ALIAS = re.compile(r"(?:^|[\s\[,])\*([\w-]+)")


def endpoint_of(file: Path) -> str | None:
    """The endpoint in a stack file; None if it has none."""
    return endpoint_in(_text_of(file))


def lists_servers(file: Path) -> bool:
    """Whether a stack file has `servers.existing`."""
    return bool(_existing(file)[1].strip())


def key_files_of(file: Path) -> list[str]:
    """The values of `keyFile` in `servers.existing`."""
    document, listed = _existing(file)
    keys = [found for found in _KEY.finditer(listed) if document.scalar(found[1] or found[2]) == "keyFile"]
    return [document.scalar(listed[found.end() :]) for found in keys]


def ssh_key_file_of(file: Path) -> str:
    """The value of `cloud.sshKeyFile`; empty without one."""
    document = _Document(_text_of(file) if file.is_file() else "")
    cloud = document.child(document.child(document.text, "config"), _CLOUD)
    return document.scalar(document.child(cloud, "sshKeyFile"))


def _existing(file: Path) -> "tuple[_Document, str]":
    document = _Document(_text_of(file) if file.is_file() else "")
    servers = document.child(document.child(document.text, "config"), _SERVERS)
    if document.scalar(servers).startswith('{"'):
        document = _Document(document.scalar(servers))
        servers = document.text
    return document, document.child(servers, "existing")


def _text_of(file: Path) -> str:
    raw = file.read_bytes()
    # Keys and URLs are the same in every other encoding. The configuration check reports a wrong one.
    encoding = "utf-16" if raw.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    return raw.removeprefix(codecs.BOM_UTF8).decode(encoding, errors="replace")


def endpoint_in(text: str) -> str | None:
    """The endpoint in the text of a stack file: block or flow style, JSON, or through an alias."""
    document = _Document(text)
    cloud = document.child(document.child(document.text, "config"), _CLOUD)
    try:
        # Pulumi also takes a section as JSON inside a string.
        return str(json.loads(document.scalar(cloud))["endpoint"])
    except (json.JSONDecodeError, LookupError, TypeError):
        return document.scalar(document.child(cloud, "endpoint")) or None


class _Document:
    """A YAML document whose `text` has no comments, and a placeholder for each quoted or block scalar."""

    def __init__(self, text: str) -> None:
        self._scalars: dict[str, str] = {}
        self.text = _OPAQUE.sub(self._replace, re.sub(r"\r\n?", "\n", text))

    def child(self, mapping: str, key: str) -> str:
        """The text of a key's value, if the key belongs to this mapping itself and not to one below it."""
        for text in (mapping, _anchored(mapping, self.text)):
            placed = [(_depth(text, found.start()), found) for found in _KEY.finditer(text)]
            top = min((depth for depth, _ in placed), default=None)
            own = [found for depth, found in placed if depth == top]
            for found, following in zip(own, [*own[1:], None], strict=False):
                if re.fullmatch(key, self.scalar(found[1] or found[2])):
                    return text[found.end() : following.start() if following else None]
        return ""

    def scalar(self, value: str) -> str:
        """The first scalar of a value's text."""
        found = re.match(r"\s*(?:&[\w-]+\s+)?([^\s,}]*)", _anchored(value, self.text) or value)
        word = found[1] if found else ""
        return self._scalars.get(word, word)

    def _replace(self, found: re.Match[str]) -> str:
        if found["comment"]:
            return ""
        placeholder, quoted = f"\0{len(self._scalars)}\0", found["quoted"]
        if quoted is None:
            self._scalars[placeholder] = found["block"].strip()
            return _OPAQUE.sub(self._replace, found["key"]) + placeholder
        unescaped = re.sub(r"\\(.)", r"\1", quoted) if quoted[0] == '"' else quoted.replace("''", "'")
        self._scalars[placeholder] = unescaped[1:-1]
        return found["before"] + placeholder


def _depth(text: str, at: int) -> tuple[int, int]:
    """How deeply a key is nested: its open braces, or outside of braces its column."""
    braces = text.count("{", 0, at) - text.count("}", 0, at)
    starts_flow = re.match(r"\s*(?:---\s+|&[\w-]+\s+)*\{", text)
    return (braces, 0) if starts_flow else (0, at - text.rfind("\n", 0, at))


def _anchored(value: str, text: str) -> str:
    """What the first alias in the value refers to: the rest of the anchor's line, and the block below."""
    alias = _ALIAS.search(value)
    found = alias and re.search(rf"^( *).*&{alias.group(1)}\b(.*(?:\n(?:\1 .*)?$)*)", text, re.MULTILINE)
    return found.group(2) if found else ""
