"""Validates the members' image and configuration before any member receives them.

It also refuses an unsupported change of version, a change of TLS while a member is unreachable, and a change
that would leave tables unwritable or lock accounts out. Before an upgrade to a newer release series, it makes
sure that there is a backup.
"""

import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Final

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, UpdateResult

from providers.arguments import ResourceOf, all_but, inputs_of
from providers.galera.backup_first import ensure_backup
from providers.galera.birth_provider import MemberVolume
from providers.galera.copied_roles import require_no_copied_roles
from providers.galera.errors import GaleraError
from providers.galera.host_accounts import require_no_host_accounts
from providers.galera.local_tables import require_innodb
from providers.galera.running_members import member_run, member_runs
from providers.galera.trial import NotTriedError, Verdict, tried_on
from providers.galera.upgrade_path import UNTOUCHED, MemberRun, refusal
from providers.ssh import SshError, Target, connect
from providers.stateless import StatelessProvider, changed, holds_unknown, without_provider

#: How long to wait for a server before trying the next one.
PATIENCE_SECONDS = 30.0

#: The TLS modes of members without TLS. States from before TLS support record none.
WITHOUT_TLS: Final = {"clients": "none", "members": "none"}


@dataclass(frozen=True, kw_only=True)
class TriedConfigurationArgs:
    """The image and configuration that the members are about to receive.

    members: the validation runs on the first of their servers that can run it.
    image: the pinned image. scripts: the script bundle that runs the test start, on python_image's Python.
    my_cnf: the user's option file. settings: the environment variables that affect the configuration.
    past: long-term releases that an upgrade may skip. absent: permanently lost members.
    backed_up: whether the members have backup agents.
    tls: the TLS modes, by the keys of `database.tls`. Changing them restarts the members.
    proxied_from: the subnet from which clients arrive after this run, if that changes.
    accounts: in such a run, the user and host of each declared account.
    """

    members: Sequence[MemberVolume]
    image: pulumi.Input[str]
    scripts: str
    python_image: pulumi.Input[str]
    my_cnf: str
    settings: Mapping[str, pulumi.Input[str]]
    past: Sequence[str] = ()
    absent: Sequence[str] = ()
    backed_up: bool = False
    tls: Mapping[str, str] = field(default_factory=lambda: dict(WITHOUT_TLS))
    proxied_from: str | None = None
    accounts: Sequence[Sequence[str]] | None = None


class TriedConfigurationProvider(StatelessProvider):
    """Repeats the validation whenever something that affects the configuration has changed."""

    INPUTS: ClassVar = inputs_of(TriedConfigurationArgs)
    COMPARED: ClassVar = all_but(INPUTS, "members", "past", "absent", "backed_up", "proxied_from", "accounts")

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Validate. Raises GaleraError if the change is refused, or if no server could validate it."""
        writer = _validate(props, may_be_new=True)
        return CreateResult("tried", outs={**without_provider(props), "writer": writer})

    def diff(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> DiffResult:
        """Treat a state from before TLS support as one without TLS, and one without a Python as unchanged.

        Tables that are not InnoDB, copied roles and accounts that would be locked out are refused here, so
        that a preview already stops the run.
        """
        may_change_mode = any(changed(_olds.get(key), _news.get(key)) for key in ("scripts", "my_cnf"))
        if may_change_mode and not holds_unknown([_news["members"], _news["my_cnf"]]):
            require_innodb(_news)
            require_no_copied_roles(_news)
        if _news.get("proxied_from") and not holds_unknown(_news["members"]):
            require_no_host_accounts(_news)
        assumed = {"tls": WITHOUT_TLS, "python_image": _news.get("python_image")}
        return super().diff(_id, {**assumed, **_olds}, _news)

    def update(self, _id: str, _olds: dict[str, Any], _news: dict[str, Any]) -> UpdateResult:
        """Validate again. Backup agents are required if the stack had them and still declares them."""
        has_agents = bool(_olds.get("backed_up") and _news.get("backed_up"))
        writer = _validate(_news, has_agents=has_agents, tls=_olds.get("tls", WITHOUT_TLS))
        return UpdateResult(outs={**without_provider(_news), "writer": writer})


class TriedConfiguration(ResourceOf[TriedConfigurationArgs], module="galera", name="TriedConfiguration"):
    """Validates the members' configuration.

    Every resource that starts or restarts a member must depend on it.
    """

    writer: pulumi.Output[str | None]
    """The member that was the writer during the validation; None if there was none yet."""

    PROVIDER = TriedConfigurationProvider
    SECRET_INPUTS = ("my_cnf",)


def _validate(
    props: Mapping[str, Any],
    *,
    may_be_new: bool = False,
    has_agents: bool = False,
    tls: Mapping[str, str] | None = None,
) -> str | None:
    """Run the test start and the other checks, and return the writer. `tls` holds the previous modes."""
    image = str(props["image"]).partition("@")[0]
    verdict, run = _verdict(props)
    members = _all_runs(run, props) if run.is_there or not may_be_new else []
    refused = refusal(
        members, image, verdict.release, past=props.get("past") or (), absent=props.get("absent") or ()
    ) or _tls_change_refusal(members, props, tls)
    if refused:
        raise GaleraError(refused)
    if verdict.line is not None:
        raise GaleraError(_refusal_message(verdict, image, str(props["my_cnf"]), members))
    if may_be_new and members:  # otherwise `diff` has checked
        require_innodb(props)
        if props.get("proxied_from"):
            require_no_host_accounts(props)
    if verdict.words:
        print(f"warning: the server of {image} starts, but logs: {verdict.words}", file=sys.stderr)
    ensure_backup(props["members"], members, image, verdict.release, has_agents=has_agents)
    return next((member.oldest for member in members if member.oldest), None)


def _refusal_message(verdict: Verdict, image: str, my_cnf: str, members: Sequence[MemberRun]) -> str:
    if not verdict.line:
        return (
            f"the server of {image} does not start as a member, whatever database.myCnf says:"
            f" {verdict.words}; no member was touched: use another image, or revert the change"
        )
    option = my_cnf.split("\n")[verdict.line - 1].partition("=")[0].strip()
    return (
        f"the server of {image} refuses line {verdict.line} of database.myCnf, {option}:"
        f" {verdict.words};{_removal_hint(verdict, members)} no member was touched: fix the line and run"
        " `galera-swarm up` again"
    )


def _tls_change_refusal(
    members: Sequence[MemberRun], props: Mapping[str, Any], tls: Mapping[str, str] | None
) -> str:
    """Return why the members cannot change their TLS modes now. Empty if they can, or if nothing changes.

    The first member would restart and then wait for an unreachable one until the timeout. A member that is
    down on a reachable server is no obstacle, since this change may be what brings it back.
    """
    wanted = props.get("tls") or {}
    changed = [key for key in sorted(wanted) if tls and tls.get(key) != wanted[key]]
    down = [
        member
        for member in members
        if member.is_out_of_reach and member.member not in (props.get("absent") or ())
    ]
    if not tls or not changed or not down:
        return ""
    changes = " and ".join(f"database.tls.{key} {wanted[key]} instead of {tls.get(key)}" for key in changed)
    return (
        f"{changes} needs a rolling restart, and {', '.join(f'{run.member} {run.lacks}' for run in down)};"
        f" {UNTOUCHED}: bring its server back first (or list permanently lost members in database.absent),"
        " and run `galera-swarm up` again, or set the key to its running value"
    )


def _removal_hint(verdict: Verdict, members: Sequence[MemberRun]) -> str:
    """Return a hint for an unknown option during an upgrade: the new release series may have removed it."""
    lines = {member.release.line for member in members if member.release}
    if "unknown" not in verdict.words or not lines or min(lines) >= verdict.release.line:
        return ""
    line = ".".join(map(str, verdict.release.line))
    return f" if the members accepted this option until now, {line} has removed it;"


def _all_runs(run: MemberRun, props: Mapping[str, Any]) -> list[MemberRun]:
    """Return what each member runs, reusing the result of the member that has already been queried."""
    others = [member for member in props["members"] if member["member"] != run.member]
    return [run, *member_runs(others)]


def _verdict(props: Mapping[str, Any]) -> tuple[Verdict, MemberRun]:
    """Return the first result that a server gives, and what the member on that server runs."""
    reasons: list[str] = []
    for member in props["members"]:
        try:
            with connect(Target.from_inputs(member["ssh"]), deadline_seconds=PATIENCE_SECONDS) as server:
                return tried_on(server, member, props), member_run(server, member)
        except (SshError, NotTriedError) as exc:
            reasons.append(str(exc))
    message = (
        f"the members' configuration could not be validated, so no member was touched: {'; '.join(reasons)};"
        " fix that and run `galera-swarm up` again"
    )
    raise GaleraError(message)
