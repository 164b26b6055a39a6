"""The messages are those of 0.7.0, byte for byte, since both releases run side by side during an update.

That release finds fields with patterns such as `phase=nonprimary data=... uuid=... seqno=...` and
`view_uuid=... view_seqno=... view=...`, so their order is part of the protocol.
"""

import time
from dataclasses import replace
from pathlib import Path

import pytest

from galera_swarm.services.supervisor.election.standing import parse_standing
from galera_swarm.services.supervisor.exchange.protocol import Request
from galera_swarm.services.supervisor.volume import CONSENT, DISCARD, READ_ONLY_TABLE
from galera_swarm.services.supervisor.wiring.parts import Parts
from tests.unit.services.supervisor.exchange.fake_network import listener_of, reply_to
from tests.unit.services.supervisor.lifecycle.members import UUID_A, park, parts_in, run_fake_server

_TEXT = Path(__file__).with_name("messages_0_7_0.txt").read_bytes()
MESSAGES = [[line + b"\n" for line in block.splitlines()] for block in _TEXT.split(b"\n\n")[1:]]


def member_in(root: Path, situation: str) -> Parts:
    parts = parts_in(root, "galera-2", segment="2" if situation == "donor" else "")
    state, volume = parts.state, parts.state.volume
    state.epoch = "22222222"
    park(parts)
    match situation:
        case "voter":
            volume.write("vote", "galera-1/11111111/abcd")
        case "overridden":
            (volume.keep / "operator").mkdir()
            files = {DISCARD: UUID_A, CONSENT: f"{UUID_A}:50", "lineage": "7/0123456789ab"}
            for name, text in (files | {"quiet": f"{UUID_A} 48 50", "ahead": f"{UUID_A} galera-4"}).items():
                volume.write(name, text)
            parts.own.recovered = (state.epoch, replace(parts.own.data, flaw="ddl"))
        case "donor":
            run_fake_server(state, "donor")
            (volume.data / "mysql").mkdir()
            volume.write(READ_ONLY_TABLE, "")
            state.joiner, state.is_writer, state.leaves_stalled = "10.0.0.3", True, True
            state.stall, state.progress = (503, "disk-full"), (time.monotonic() + 300, 60, "pausing")
        case "nonprimary":
            run_fake_server(state, "initialized", is_primary=False)
    return parts


@pytest.mark.parametrize("lines", MESSAGES, ids=lambda lines: (lines[0][:-1] + b" " + lines[1][:3]).decode())
def test_each_release_understands_the_other(tmp_path: Path, lines: list[bytes]) -> None:
    situation, request_line, answer_line, signature = lines
    answering = member_in(tmp_path / "answering", situation.decode().strip())
    assert reply_to(listener_of(answering), request_line) == answer_line + signature

    asking = parts_in(tmp_path / "asking")
    asking.state.epoch = "11111111"
    old = Request(*request_line.decode().split()[:-1])
    request = replace(asking.peers.request(old.verb, old.seen_epoch, old.attempt), nonce=old.nonce)
    assert asking.peers.exchange.write_request(request) == request_line
    standing = parse_standing(asking.peers.exchange.read_reply(request, answer_line, signature))
    assert standing is not None
    assert standing == parse_standing(answering.own.answer())
