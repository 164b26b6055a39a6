"""The provider of a guest, which is a SoftLayer virtual server.

A Python dynamic provider cannot report a partly created resource, so `create` is safe to repeat: it finds a
guest from an interrupted run by its name and ownership tag, and continues with it.
"""

import contextlib
import os
import sys
from collections.abc import Mapping
from typing import Any

from pulumi.dynamic import (
    CheckFailure,
    CheckResult,
    ConfigureRequest,
    CreateResult,
    DiffResult,
    ReadResult,
    UpdateResult,
)

from providers.softlayer import changes, client
from providers.softlayer.account import ensure_same_account
from providers.softlayer.cloud_provider import CloudProvider
from providers.softlayer.credentials import config_object
from providers.softlayer.drift import drift_outputs, split_drift, warnings
from providers.softlayer.errors import NotFoundError, OwnershipError, RefusedError
from providers.softlayer.guest_diff import Effect, compare, fields_with
from providers.softlayer.guest_inputs import PARSERS, GuestInputs, problems
from providers.softlayer.guest_wire import is_cancelled, is_going, observe, outputs
from providers.softlayer.mark import carries
from providers.softlayer.order_lock import ensure_engine, order_lock
from providers.softlayer.ordering import acquire, read_guest
from providers.softlayer.readiness import (
    wait_until_gone,
    wait_until_idle,
    wait_until_ready,
    wait_until_seen,
)
from providers.softlayer.replacement import ensure_orderable
from providers.softlayer.roll_call import roll_call
from providers.stateless import gone, holds_unknown, without_provider

#: An input that is true when a run changes a server but skips the topology guard; not stored.
UNJUDGED = "unjudged"
# How often to try cancelling, since a transaction may begin just after the guest was seen idle.
_CANCEL_ATTEMPTS = 5


class VirtualGuestProvider(CloudProvider):
    """The provider of guests.

    It is stateless except for what `configure` reads: the config's `cloud` object and Pulumi's process id.
    """

    _pulumi_pid: int | None = None

    def configure(self, req: ConfigureRequest) -> None:
        """Keep the credentials; they are validated when a call needs them."""
        super().configure(req)
        self._pulumi_pid = os.getppid()

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse invalid inputs, and changes that bypass the topology guard. Makes no API call."""
        inputs = without_provider(news)
        failures = [CheckFailure(field, reason) for field, reason in problems(news)]
        if inputs.pop(UNJUDGED, None) is True:
            if _olds:
                failures.append(CheckFailure("", _unguarded_message(news)))
            elif config_object(self._cloud).get("maxMonthlyCost"):
                failures.append(CheckFailure("", _unpriced_message(news)))
        return CheckResult(inputs, failures)

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Plan the change. Names are unique, so a replacement deletes the old guest first.

        Once all inputs are known, a replacement is planned only if the cloud would accept its order.
        """
        effects, unknown = compare(_olds, _news)
        replaces = fields_with(effects, Effect.REPLACE)
        if replaces and not holds_unknown(without_provider(_news)):
            ensure_orderable(self._cloud, _news)
        changed: bool | None = bool(effects) or (None if unknown else False)
        return DiffResult(changes=changed, replaces=replaces, delete_before_replace=True)

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Find or order the guest, tag it, and wait until it is ready."""
        wanted = GuestInputs.from_props(props)
        api = self.connect(props, wanted.subject)
        pulumi_pid = os.getppid() if self._pulumi_pid is None else self._pulumi_pid
        with order_lock(wanted.endpoint, wanted.fqdn, api.clock):
            acquired = acquire(api, wanted, lambda: ensure_engine(pulumi_pid, wanted.subject))
        _tag_early(api, acquired.guest_id, wanted)
        guest = wait_until_ready(
            api,
            acquired.guest_id,
            private_only=wanted.private_only,
            timeout_minutes=wanted.provision_timeout_minutes,
        )
        if acquired.adopted:
            changes.refuse_mismatch(guest, wanted)
            changes.apply(api, acquired.guest_id, wanted, PARSERS)
        else:
            changes.label(api, guest, wanted)
            changes.secure(api, guest, wanted)
        guest = read_guest(api, acquired.guest_id) or guest
        return CreateResult(
            str(acquired.guest_id),
            {**wanted.to_props(), **_outputs(guest, wanted, acquired.order_id)},
        )

    def read(self, id_: str, props: dict[str, Any]) -> ReadResult:
        """Return the guest as it is; an empty id if it is gone or about to go.

        Fields that only a replacement could change stay as declared, with a warning if they have drifted.
        """
        declared = GuestInputs.from_props(props)
        api = self.connect(props, declared.subject)
        guest = roll_call(declared.endpoint, declared.mark).read(api, int(id_))
        if guest is None or is_going(guest, api.clock.utc_now()):
            ensure_same_account(api, id_, props)
            return gone()
        kept, drift = split_drift(observe(guest, declared), declared)
        for warning in warnings(declared, drift):
            print(f"warning: {warning}", file=sys.stderr)
        inputs = kept.to_props()
        return ReadResult(id_, {**inputs, **_outputs(guest, declared, _order_id(props))}, dict(inputs))

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Change the guest in place where it differs from the inputs."""
        wanted = GuestInputs.from_props(_news)
        api = self.connect(_news, wanted.subject)
        effects, _ = compare(_olds, _news)
        changes.apply(api, int(_id), wanted, effects)
        guest = read_guest(api, int(_id))
        if guest is None:
            message = (
                f"{wanted.subject}: id {_id} was cancelled during its update: run `galera-swarm refresh`"
            )
            raise NotFoundError(message)
        return UpdateResult({**wanted.to_props(), **_outputs(guest, wanted, _order_id(_olds))})

    def delete(self, _id: str, _props: dict[str, Any]) -> None:
        """Cancel the guest, if it has this stack's ownership tag (`mark`). Succeeds if it is already gone."""
        declared = GuestInputs.from_props(_props)
        api = self.connect(_props, declared.subject)
        for attempt in range(_CANCEL_ATTEMPTS):
            guest = wait_until_idle(api, int(_id), timeout_minutes=declared.provision_timeout_minutes)
            if guest is None:
                ensure_same_account(api, _id, _props, is_leaving=True)
                return
            _ensure_ours(guest, declared)
            try:
                api.call("cancelling it", "Virtual_Guest", "deleteObject", id=int(_id))
            except NotFoundError:
                return
            except RefusedError:
                current = read_guest(api, int(_id))
                if current is not None and is_cancelled(current):
                    return
                busy = current is not None and bool(current.get("activeTransaction"))
                if not busy or attempt + 1 == _CANCEL_ATTEMPTS:
                    raise
            else:
                break
        wait_until_gone(api, int(_id))


def _unguarded_message(props: Mapping[str, Any]) -> str:
    return (
        f"guest {props.get('hostname')}.{props.get('domain')}: this run skips the quorum guard, so the"
        " change is refused; run without `--target` and `--exclude`, or revert the change first"
    )


def _unpriced_message(props: Mapping[str, Any]) -> str:
    return (
        f"guest {props.get('hostname')}.{props.get('domain')}: this run skips the check against"
        " cloud.maxMonthlyCost, so it is not ordered; run without `--target` and `--exclude`"
    )


def _tag_early(api: client.Api, guest_id: int, wanted: GuestInputs) -> None:
    """Tag the guest as soon as it is visible. If that is refused, it is tagged once it is ready."""
    guest = wait_until_seen(api, guest_id)
    with contextlib.suppress(RefusedError):
        changes.tag(api, guest, wanted)


def _ensure_ours(guest: Mapping[str, Any], declared: GuestInputs) -> None:
    """Refuse to cancel a guest that lacks this stack's ownership tag."""
    if not carries(guest, declared.mark):
        message = (
            f"{declared.subject}: id {guest.get('id')} has this stack's ownership tag {declared.mark}"
            " neither as a tag nor in its user data, so it is not cancelled and is still billed: if it is"
            f" this stack's, run `slcli vs edit {guest.get('id')} --tag {declared.mark}`, and then this"
            " again; if not, remove it from the state with `pulumi state delete`"
        )
        raise OwnershipError(message)


def _outputs(guest: Mapping[str, Any], declared: GuestInputs, order_id: int | None) -> dict[str, Any]:
    _, drift = split_drift(observe(guest, declared), declared)
    return {**outputs(guest, declared.mark, order_id), **drift_outputs(drift)}


def _order_id(props: Mapping[str, Any]) -> int | None:
    raw = props.get("order_id")
    return int(raw) if raw else None
