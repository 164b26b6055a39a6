"""Collects a command's output and masks its secrets, for our substitute for Pulumi's plugin `command`.

`Capture` masks nothing: its caller passes log lines and errors through a `Redactor`. The state gets the
output unmasked, but marked as secret if it may contain one (`as_outputs`).
"""

import codecs
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Literal

from galera_swarm.workstation.plugins.command.values import (
    Properties,
    has_secret,
    reveal,
    secret,
    secret_texts,
)

Stream = Literal["stdout", "stderr"]
MASK = "[secret]"
_SHORTEST_SECRET = 4
_SECRETS_OF_A_CONNECTION = frozenset({"password", "privateKey", "privateKeyPassword"})
_TAIL_CHARACTERS = 4000
# The inputs that a command may print. `connection` is not among them, so it never makes the output secret.
_PRINTABLE_INPUTS = ("create", "update", "delete", "stdin", "environment", "interpreter", "dir")


class Redactor:
    """Masks every secret of a resource in a text.

    In a connection, only keys and passwords count: the published schema marks all of it secret, but messages
    have to name the host. Secrets under four characters are left, since masking them would garble the output
    without hiding anything.
    """

    def __init__(self, *properties: Properties) -> None:
        texts = {text for tree in properties for text in _secret_texts(tree)}
        self._texts = sorted((text for text in texts if len(text) >= _SHORTEST_SECRET), key=len, reverse=True)

    def __call__(self, text: str) -> str:
        for known in self._texts:
            text = text.replace(known, MASK)
        return text


class Capture:
    """Collects both streams of one command, and hands whole lines of the wanted streams to the log."""

    def __init__(self, log: Callable[[str], None], streams: Iterable[Stream]) -> None:
        self._log = log
        self._streams = frozenset(streams)
        self._lock = threading.Lock()
        self._chunks: dict[Stream, list[str]] = {"stdout": [], "stderr": []}
        self._both: list[str] = []
        self._partial: dict[Stream, str] = {"stdout": "", "stderr": ""}

    def drain(self, receive: Callable[[int], bytes], stream: Stream) -> None:
        """Read a stream to its end."""
        decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
        while chunk := receive(65536):
            self.write(stream, decoder.decode(chunk))
        self.write(stream, decoder.decode(b"", final=True))

    def write(self, stream: Stream, text: str) -> None:
        """Take the next piece of a stream."""
        with self._lock:
            self._chunks[stream].append(text)
            self._both.append(text)
            if stream not in self._streams:
                return
            *lines, self._partial[stream] = (self._partial[stream] + text).split("\n")
            for line in lines:
                self._emit(line)

    def finish(self) -> None:
        """Log each stream's last line if it did not end in a newline."""
        with self._lock:
            for stream in ("stdout", "stderr"):
                rest, self._partial[stream] = self._partial[stream], ""
                self._emit(rest)

    def text(self, stream: Stream) -> str:
        """Return all of one stream, without the newline at its end."""
        return "".join(self._chunks[stream]).removesuffix("\n")

    def tail(self) -> str:
        """Return the end of both streams, interleaved in order of arrival, for an error message."""
        return "".join(self._both)[-_TAIL_CHARACTERS:].strip()

    def _emit(self, line: str) -> None:
        if line.strip():
            self._log(line.rstrip("\r"))


def _secret_texts(properties: Properties) -> Iterator[str]:
    for name, value in properties.items():
        if name != "connection":
            yield from secret_texts(value)
            continue
        connection = reveal(value)
        for login in (connection, connection.get("proxy") or {}):
            for key in _SECRETS_OF_A_CONNECTION & login.keys():
                yield from secret_texts(secret(login[key]))


def logged_streams(properties: Properties) -> frozenset[Stream]:
    """Return the streams that the property `logging` sends to Pulumi's log; both when it is not given."""
    modes: dict[Any, frozenset[Stream]] = {
        "stdout": frozenset({"stdout"}),
        "stderr": frozenset({"stderr"}),
        "none": frozenset(),
    }
    return modes.get(properties.get("logging"), frozenset({"stdout", "stderr"}))


def as_outputs(inputs: Properties, outputs: Properties) -> Properties:
    """Return the state to record: the inputs, and the outputs, which are secret if they may show a secret."""
    may_show = any(has_secret(inputs.get(name)) for name in _PRINTABLE_INPUTS)
    return inputs | {key: secret(value) if may_show else value for key, value in outputs.items()}
