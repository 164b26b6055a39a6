"""Judges the first packet that a client receives, for the probes of the clients' addresses.

Only a member sends this greeting; a load balancer passes it on. After three bytes of length and a sequence
number comes the protocol version, 10, or else 0xff and an error.
"""

#: A load balancer holds a client for up to 3 s while it has no writer.
SECONDS = 8
NO_CONNECTION = "the server does not accept the connection ({})"
#: No account may log in from the probing host, which says nothing about the clients' hosts.
_HOST_NOT_ALLOWED = 1130


def greeting_fault(packet: bytes) -> str:
    """Return why the packet is no member's greeting; empty if it invites the client to log in."""
    kind, code = packet[3:5], int.from_bytes(packet[5:7], "little")
    if kind.endswith(b"\xff"):
        text = packet[7:].decode(errors="replace")
        return "" if code == _HOST_NOT_ALLOWED else f"the member refuses clients (error {code}: {text})"
    return "" if kind == b"\x00\x0a" else "the port is open, but no member answers behind it"
