"""CA rotation: members that are one step apart always trust each other."""

from datetime import UTC, datetime, timedelta
from itertools import pairwise
from typing import Any

import pytest
from cryptography import x509
from cryptography.x509.verification import PolicyBuilder, Store, VerificationError

from providers.pki import AuthorityProvider, CertificateProvider, parted
from providers.pki.succession import STEP_VARIABLE

INPUTS = {"common_name": "galera-swarm dev", "valid_days": 3650.0, "renew_days": 1095.0}
STEPS = ("trust", "use", "forget")


def deployed(
    monkeypatch: pytest.MonkeyPatch, before: dict[str, Any] | None, step: str = ""
) -> dict[str, Any]:
    """Return the CA and one of its certificates after a deployment that requested this step."""
    monkeypatch.setenv(STEP_VARIABLE, step)
    ours, theirs = AuthorityProvider(), CertificateProvider()
    if before is None:
        authority = dict(ours.create(dict(INPUTS)).outs or {})
        return {"authority": authority, "leaf": dict(theirs.create(leaf_inputs(authority)).outs or {})}
    authority, leaf = before["authority"], before["leaf"]
    if ours.diff("id", authority, dict(INPUTS)).changes:
        authority = dict(ours.update("id", authority, dict(INPUTS)).outs or {})
    if theirs.diff("id", leaf, leaf_inputs(authority)).changes:
        leaf = dict(theirs.update("id", leaf, leaf_inputs(authority)).outs or {})
    return {"authority": authority, "leaf": leaf}


def leaf_inputs(authority: dict[str, Any]) -> dict[str, Any]:
    return {
        "authority_id": authority["authority_id"],
        "authority_certificate": authority["certificate"],
        "authority_key": authority["private_key"],
        "common_name": "etcd-1",
        "dns_names": ["localhost"],
        "usages": ["server", "client"],
        "valid_days": 730.0,
        "renew_days": 240.0,
    }


def trusts(truster: dict[str, Any], other: dict[str, Any]) -> bool:
    trusted = x509.load_pem_x509_certificates(truster["authority"]["certificate"].encode())
    shown = x509.load_pem_x509_certificate(other["leaf"]["certificate"].encode())
    policy = PolicyBuilder().store(Store(trusted)).time(datetime.now(UTC))
    try:
        policy.build_server_verifier(x509.DNSName("localhost")).verify(shown, [])
    except VerificationError:
        return False
    return True


def test_neighbouring_steps_trust_each_other_and_the_old_ca_ends_up_untrusted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    states = [deployed(monkeypatch, None)]
    for step in STEPS:
        states.append(deployed(monkeypatch, states[-1], step))
    for before, after in pairwise(states):
        assert trusts(before, after)
        assert trusts(after, before)
    first, last = states[0], states[-1]
    assert not trusts(last, first)
    assert not trusts(first, last)
    assert [state["leaf"]["certificate"] == first["leaf"]["certificate"] for state in states] == [
        *(True, True, False, False)
    ]
    assert parted(last["authority"]["certificate"]) == (last["authority"]["certificate"], "")
    assert "heir_key" not in last["authority"]


def test_a_running_member_has_to_forget_exactly_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """`oldest_id` restarts the members of the database."""
    state = deployed(monkeypatch, None)
    seen = [state["authority"]["authority_id"]]
    for step in STEPS:
        state = deployed(monkeypatch, state, step)
        seen.append(state["authority"]["oldest_id"])
    assert seen[:3] == [seen[0]] * 3
    assert seen[3] == state["authority"]["authority_id"] != seen[0]


@pytest.mark.parametrize(
    ("taken", "asked_for", "moves"),
    [
        ((), "trust", True),
        ((), "use", False),
        ((), "forget", False),
        (("trust",), "trust", False),
        (("trust",), "", False),
        (("trust",), "forget", False),
        (("trust", "use"), "use", False),
        (("trust", "use"), "", False),
        (STEPS, "forget", False),
        (STEPS, "trust", True),
    ],
)
def test_a_step_is_taken_only_after_the_previous_one(
    monkeypatch: pytest.MonkeyPatch, taken: tuple[str, ...], asked_for: str, *, moves: bool
) -> None:
    state = deployed(monkeypatch, None)
    for step in taken:
        state = deployed(monkeypatch, state, step)
    monkeypatch.setenv(STEP_VARIABLE, asked_for)
    assert AuthorityProvider().diff("id", state["authority"], dict(INPUTS)).changes is moves


def test_an_unknown_step_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(STEP_VARIABLE, "next")
    (failure,) = AuthorityProvider().check({}, dict(INPUTS)).failures
    assert "'next' in the environment: use one of trust, use, forget" in failure.reason


@pytest.mark.parametrize("taken", [("trust",), ("trust", "use")])
def test_a_renewal_during_a_rotation_keeps_both_certificates(
    monkeypatch: pytest.MonkeyPatch, taken: tuple[str, ...]
) -> None:
    state = deployed(monkeypatch, None)
    for step in taken:
        state = deployed(monkeypatch, state, step)
    before = parted(state["authority"]["certificate"])
    state["authority"]["expires"] = (datetime.now(UTC) + timedelta(days=1)).isoformat()
    state = deployed(monkeypatch, state)
    after = parted(state["authority"]["certificate"])
    assert after[0] != before[0]
    assert after[1] == before[1]
    assert trusts(state, state)
