"""Small topologies, as resource properties."""

from typing import Any


def declared(identities: str) -> dict[str, Any]:
    """Return one server for each letter, which is its identity: changing the letter replaces the server."""
    names = [f"db{number}" for number in range(1, len(identities) + 1)]
    return {
        "servers": [
            {"name": name, "datacenter": "ams01", "identity": identity}
            for name, identity in zip(names, identities, strict=True)
        ],
        "managers": float(len(names) if len(names) % 2 else len(names) - 1),
        "members": names,
        "voters": {},
    }
