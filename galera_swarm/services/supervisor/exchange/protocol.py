"""Signs and checks the messages between members. Those of 0.7.0 speak the same protocol.

request:  VERB CLUSTER MEMBER EPOCH TO_EPOCH ATTEMPT NONCE SIGNATURE
reply:    answer KEY=VALUE ...
          SIGNATURE

Every verb gets the member's answer (data/own_answer.py). `ask` gets only that, `vote` also asks for its vote,
`release` ends that vote, and `watch` keeps the connection open for heartbeats.

A signature is a SHA-256 hash keyed with the exchange token: without the token, nobody gets a reply or can
forge one. A reply's signature covers the request's nonce, so an old reply cannot be replayed.
"""

import hashlib
import hmac
import os
import re
from dataclasses import astuple, dataclass, field

from galera_swarm.services.supervisor.member import Answer

PORT = 4569
#: This is the last line of a lifeline if the server was killed and has not exited yet.
KILLED = b"killed"
MAX_REQUEST, MAX_LINE = 1024, 8192
_REQUEST = re.compile(r"((?:[\w.-]+ ){6}[\w.-]+) ([0-9a-f]{64})\n", re.ASCII)


def parse_answer(line: str) -> Answer:
    """A word that is no KEY=VALUE, or a repeated key, makes it no answer."""
    words = line.split()[1:]
    answer = {key: value for key, is_pair, value in (word.partition("=") for word in words) if is_pair}
    return answer if len(answer) == len(words) else {}


@dataclass(frozen=True)
class Request:
    """member, epoch: the sender's. seen_epoch: the voter's, in the answer on which a candidate relies."""

    verb: str
    cluster: str
    member: str
    epoch: str
    seen_epoch: str = "-"
    attempt: str = "-"
    nonce: str = field(default_factory=lambda: os.urandom(16).hex())

    @property
    def vote(self) -> str:
        return f"{self.member}/{self.epoch}/{self.attempt}"


@dataclass(frozen=True)
class Exchange:
    cluster: str
    token: str = field(repr=False)

    def _sign(self, text: str) -> str:
        return hashlib.sha256(f"{self.token}\n{text}\n{self.token}".encode()).hexdigest()

    def write_request(self, request: Request) -> bytes:
        text = " ".join(astuple(request))
        return f"{text} {self._sign(f'request {text}')}\n".encode()

    def read_request(self, line: bytes) -> Request | None:
        """Return None unless it is signed, and meant for this cluster."""
        found = _REQUEST.fullmatch(line.decode("latin-1"))
        if not found or not hmac.compare_digest(self._sign(f"request {found[1]}"), found[2]):
            return None
        request = Request(*found[1].split())
        return request if request.cluster == self.cluster else None

    def write_reply(self, request: Request, answer: Answer) -> bytes:
        text = " ".join(["answer", *(f"{key}={value}" for key, value in answer.items())])
        return f"{text}\n{self._sign(f'reply {request.nonce} {text}')}\n".encode()

    def read_reply(self, request: Request, line: bytes, signature: bytes) -> Answer:
        """Return its fields, or none if it is not the signed reply to this request."""
        text = line.decode("latin-1").removesuffix("\n")
        is_signed = hmac.compare_digest(
            self._sign(f"reply {request.nonce} {text}").encode(), signature.strip()
        )
        return parse_answer(text) if is_signed else {}
