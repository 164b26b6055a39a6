"""An SSH agent inside the Pulumi program, for the command plugin.

The plugin takes either the text of a private key, which Pulumi then stores in the state, or the socket of an
agent. Through this agent it logs in with the keys of whoever runs the program, and the state holds none.
"""

import atexit
import os
import socketserver
import struct
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from providers.ssh.connection import offered_keys
from providers.ssh.target import Target

if TYPE_CHECKING:
    import paramiko

#: Message types and signature flags of the agent protocol (draft-ietf-sshm-ssh-agent).
_FAILURE, _LIST, _LISTED, _SIGN, _SIGNED = (bytes([number]) for number in (5, 11, 12, 13, 14))
_RSA_SIGNATURES = {2: "rsa-sha2-256", 4: "rsa-sha2-512"}


def serve_keys(target: Target, socket: Path) -> None:
    """Offer the target's keys at `socket` until this process ends. Raises OSError."""

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with offered_keys(target) as keys:
                while size := self.rfile.read(4):
                    answer = _answer(self.rfile.read(int.from_bytes(size)), keys)
                    self.wfile.write(struct.pack(">I", len(answer)) + answer)

    socket.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    socket.unlink(missing_ok=True)
    # The address of a socket is limited to about 100 bytes.
    server = socketserver.ThreadingUnixStreamServer(
        min(str(socket), os.path.relpath(socket), key=len), Handler
    )
    server.daemon_threads = True
    atexit.register(socket.unlink, missing_ok=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def _answer(request: bytes, keys: Sequence[paramiko.PKey]) -> bytes:
    import paramiko

    by_blob = {key.asbytes(): key for key in keys}
    asked, answer = paramiko.Message(request[1:]), paramiko.Message()
    if request[:1] == _LIST:
        answer.add_int(len(by_blob))
        for blob in by_blob:
            answer.add_string(blob)
            answer.add_string("")
        return _LISTED + answer.asbytes()
    if request[:1] != _SIGN or (key := by_blob.get(asked.get_binary())) is None:
        return _FAILURE
    try:
        signature = key.sign_ssh_data(asked.get_binary(), _RSA_SIGNATURES.get(asked.get_int()))
    except paramiko.SSHException, KeyError:  # the user's agent has refused, or SHA-1 was asked for
        return _FAILURE
    answer.add_string(signature if isinstance(signature, bytes) else signature.asbytes())
    return _SIGNED + answer.asbytes()
