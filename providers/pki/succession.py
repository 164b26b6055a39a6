"""Rotates a CA's key in three steps, each rolled out as a separate deployment.

| Step | Trusted keys | Signing key |
| --- | --- | --- |
| | old | old |
| trust | old and new | old |
| use | old and new | new |
| forget | new | new |

So members that are one step apart always trust each other. A deployment that requests no step leaves the CA
as it is. The resource `Authority` calls these functions with its outputs: `step` is the last step taken,
`heir_key` the new key until it signs, and `authority_id` and `oldest_id` the digests of the signing key and
of the oldest trusted key.
"""

import os
from collections.abc import Mapping
from datetime import datetime
from typing import Any

#: The environment variable that requests a step, from every CA that has taken the previous one. `galera-swarm
#: rotate-authority` sets it (operations/rotation/authority.py).
STEP_VARIABLE = "GALERA_SWARM_AUTHORITY"
#: Each step, and the steps that it may follow; "" is a CA that has never been rotated.
_AFTER: Mapping[str, tuple[str, ...]] = {"trust": ("", "forget"), "use": ("trust",), "forget": ("use",)}


def step_of_this_run() -> str:
    """Return the step that the environment requests, or "". Raises ValueError for an unknown one."""
    step = os.environ.get(STEP_VARIABLE, "")
    if step and step not in _AFTER:
        message = (
            f"{STEP_VARIABLE} is {step!r} in the environment: use one of {', '.join(_AFTER)}, or unset it"
        )
        raise ValueError(message)
    return step


def step_due(outs: Mapping[str, Any]) -> str:
    """Return the step that a CA with these outputs takes now, or ""."""
    step = step_of_this_run()
    return step if step and str(outs.get("step") or "") in _AFTER[step] else ""


def after_step(step: str, outs: Mapping[str, Any], *, begins: datetime, ends: datetime) -> dict[str, Any]:
    """Return the CA's outputs after the step.

    begins, ends: the validity of a certificate that is issued now.
    """
    # Lazy: the package is slow to load, and a diff does without it.
    from providers.pki.x509 import end_of, new_key, public_digest, self_signed

    after = {**{key: value for key, value in outs.items() if key != "heir_key"}, "step": step}
    signs, beside = parted(str(outs["certificate"]))
    if step == "trust":
        next_key = new_key()
        next_certificate = self_signed(next_key, str(outs["common_name"]), begins=begins, ends=ends)
        pair = {"certificate": signs + next_certificate, "heir_key": next_key}
        return {**after, **pair, "oldest_id": outs["authority_id"]}
    if step == "use":
        next_key = str(outs["heir_key"])
        return {
            **after,
            "certificate": beside + signs,
            "private_key": next_key,
            "authority_id": public_digest(next_key),
            "expires": end_of(beside).isoformat(),
        }
    return {**after, "certificate": signs, "oldest_id": outs["authority_id"]}


def parted(certificates: str) -> tuple[str, str]:
    """Split a CA's PEM text into the signing key's certificate and, during a rotation, the other one."""
    signs, last_line, beside = certificates.partition("-----END CERTIFICATE-----\n")
    return signs + last_line, beside
