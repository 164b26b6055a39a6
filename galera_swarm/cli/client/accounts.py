"""Reads the accounts that a stack needs on each MariaDB member, and reports what is wrong with them.

`status` reports the faults, and operations/repair repairs them.
"""

import re
import shlex
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from galera_swarm.cli.client import variables
from galera_swarm.cli.client.hosts import Host
from galera_swarm.cli.client.members import Answer
from galera_swarm.services.agent_common.login import AGENT_USER, EXTRA_PORT
from providers.containers import NOT_RUNNING
from providers.galera.accounts import POLICIES
from providers.galera.grants import Grants, is_demoted, shown
from providers.galera.user_provider import MONITORING_USER
from providers.members.requests import QUERY_SECONDS, ask, failure_of, in_member
from providers.members.root_client import ROOT_CLIENT
from providers.ssh import Completed, Session

#: The errors that a repair of the account can cure. `up` must not reset accounts because a server is full.
_ACCOUNT_FAULT = re.compile(r"ERROR (1045|1130|1203|1226|1698|1820|1862|3118|3955|4150|4151)\b.*")
#: Selects rows of kind, name and value. An account's value is its fault, "permanent" (never expires) or "".
_READ = """
SELECT 'account', CONCAT(User, '@', Host), CASE
    WHEN JSON_EXTRACT(Priv, '$.account_locked') LIKE 'true' THEN 'is locked'
    WHEN JSON_VALUE(Priv, '$.password_last_changed') = 0 THEN 'has an expired password'
    WHEN JSON_VALUE(Priv, '$.password_lifetime') = 0 THEN 'permanent'
    WHEN UNIX_TIMESTAMP() - JSON_VALUE(Priv, '$.password_last_changed') >= 86400 * COALESCE(
        NULLIF(JSON_VALUE(Priv, '$.password_lifetime'), -1), NULLIF(@@default_password_lifetime, 0))
        THEN 'has an expired password'
    WHEN JSON_VALUE(Priv, '$.password_lifetime') > 0 OR @@default_password_lifetime
        THEN 'has a password that expires' ELSE '' END FROM mysql.global_priv;
SELECT 'tls', CONCAT(User, '@', Host), '' FROM mysql.global_priv WHERE JSON_VALUE(Priv, '$.ssl_type') > 0;
SELECT 'certificate', '', '' FROM DUAL WHERE @@ssl_cert LIKE '/dev/shm/galera-swarm/%';
SELECT 'database', IF(@@lower_case_table_names, LOWER(schema_name), schema_name), @@lower_case_table_names
    FROM information_schema.schemata;
SELECT 'privilege', privilege_type, '' FROM information_schema.user_privileges
    WHERE grantee = "'root'@'localhost'";
"""
#: Selects a row with an account's number, then its grants. It takes the name in hex, the number and the name.
_GRANTS = """IF EXISTS (SELECT 1 FROM information_schema.user_privileges
    WHERE REPLACE(grantee, "'", '') = BINARY x'{}')
    THEN SELECT 'grants', {}, ''; SHOW GRANTS FOR {}; END IF //
"""
#: The client's options for each account that may administer. The extra port exists if `crowded.cnf` does.
_OVER_TCP = (
    "--host=127.0.0.1 --protocol=tcp ${GALERA_TLS_CLIENTS:+--ssl}"
    f" $([[ ! -e /dev/shm/galera-swarm/crowded.cnf ]] || echo --port={EXTRA_PORT})"
)
_ADMINISTRATORS = (
    "--user=root --host=localhost --protocol=socket --skip-ssl",
    f"--user=root {_OVER_TCP}",
    f"--user={AGENT_USER} {_OVER_TCP}",
)


class Account(NamedTuple):
    """An account that the stack needs.

    name: USER@HOST. secret: "root" or "monitor", the password that it logs in with; empty if it is not tried.
    """

    name: str
    needed_by: str
    secret: str
    grants: Grants


_ALL = {"*.*": frozenset({"ALL PRIVILEGES", "GRANT OPTION"})}
_SST = ("RELOAD", "PROCESS", "LOCK TABLES", "BINLOG MONITOR", "REPLICATION SLAVE ADMIN", "CONNECTION ADMIN")
#: As services/supervisor/flavors/mariadb_accounts.sql creates them.
OWN = (
    Account("root@localhost", "upgrades, events and `galera-swarm sql`", "root", _ALL),
    Account("root@%", "`up` and other commands", "root", _ALL),
    Account("galera_swarm_monitor@localhost", "health checks", "monitor", {}),
    Account("galera_swarm_monitor@127.0.0.1", "health checks", "monitor", {}),
    Account(
        "mysql@localhost",
        "SST and graceful restarts",
        "monitor",
        {"*.*": frozenset(_SST), "`mysql`.*": frozenset({"CREATE TEMPORARY TABLES"})},
    ),
)
_AGENT = Account(f"{AGENT_USER}@%", "backups, replication and the checks", "root", _ALL)
_MONITORING = Account(f"{MONITORING_USER}@%", "metrics", "", {})


@dataclass(frozen=True, kw_only=True)
class Inventory:
    """The accounts of one member. failure: why they could not be read; only `refusals` is known then.

    accounts: the state of each, as _READ names it. refusals: the SQL error for each login that was refused.
    grants: each account's lines of SHOW GRANTS. databases: each name, with lower_case_table_names as value.
    policies: password plugins that refuse the hashes with which `up` sets passwords.
    all_privileges: the global privileges of root@localhost. declared: the accounts that Pulumi manages.
    has_tls: the member has the certificate of `database.tls`. tls_accounts: the accounts that need TLS.
    """

    accounts: Mapping[str, str] = field(default_factory=dict)
    refusals: Mapping[str, str] = field(default_factory=dict)
    grants: Mapping[str, list[str]] = field(default_factory=dict)
    databases: Mapping[str, str] = field(default_factory=dict)
    policies: tuple[str, ...] = ()
    all_privileges: frozenset[str] = frozenset()
    failure: str = ""
    declared: tuple[str, ...] = ()
    changed_variables: tuple[variables.Changed, ...] = ()
    has_tls: bool = False
    tls_accounts: frozenset[str] = frozenset()

    @property
    def own(self) -> tuple[Account, ...]:
        """Return the stack's own accounts. Older stacks lack the agents' account.

        The monitoring account is included only if it exists, because only Pulumi can create it.
        """
        has_agent = _AGENT.name in (*self.accounts, *self.declared)
        return (*OWN, *[_AGENT] * has_agent, *[_MONITORING] * (_MONITORING.name in self.accounts))

    def has_database(self, name: str) -> bool:
        """Return whether a database of that name exists.

        With lower_case_table_names, the case does not matter.
        """
        return name in self.databases or self.databases.get(name.lower(), "0") != "0"

    def is_exposed(self, account: Account) -> bool:
        """Return whether an account of ours should need TLS, and does not."""
        return self.has_tls and account.name.endswith("@%") and account.name not in self.tls_accounts

    def lacks(self, name: str, wanted: Grants) -> str:
        """Return what the account lacks; empty if it exists with at least these privileges."""
        if name not in self.accounts:
            return "is missing"
        lines = self.grants.get(name, [])
        has, parts = shown(lines), []
        if is_demoted(lines):  # its other privileges are then spelled out
            has["*.*"] = has.get("*.*", frozenset()) | {"READ_ONLY ADMIN"}
            if has["*.*"] >= self.all_privileges:
                has["*.*"] |= {"ALL PRIVILEGES"}
        for on, privileges in wanted.items():
            held = has.get(on) or has.get(on.lower(), frozenset())  # lower_case_table_names
            needed = privileges & {"GRANT OPTION"} if "ALL PRIVILEGES" in held else privileges
            if (
                lacking := {privilege.replace("REPLICATION CLIENT", "BINLOG MONITOR") for privilege in needed}
                - held
            ):
                parts.append(f"{', '.join(sorted(lacking))} on {on}")
        return f"lacks {' and '.join(parts)}" if parts else ""

    def faults(self) -> Iterator[tuple[Account, str]]:
        """Yield our own accounts that do not work, or will stop working."""
        for account in self.own:
            state = self.accounts.get(account.name, "").removeprefix("permanent")
            wrong = "" if self.failure else state or self.lacks(account.name, account.grants)
            if error := self.refusals.get(account.name):
                yield account, f"{wrong or 'cannot log in'} ({error})"
            elif wrong:
                yield account, wrong


def has_inventory(answer: Answer) -> bool:
    """Return whether the member is a MariaDB server in the cluster, or has refused our login."""
    is_refused = _ACCOUNT_FAULT.search(answer.facts.get("mute", ""))
    return bool(is_refused) or (answer.serves and "MariaDB" in answer.facts.get("version", ""))


def literal(name: str) -> str:
    """Return USER@HOST for SQL."""
    return "@".join("`" + part.replace("`", "``") + "`" for part in name.rsplit("@", 1))


def administer(session: Session | Host, service: str, statements: str) -> Completed:
    """Run SQL as the first of root and the agents' account that succeeds, without replicating it.

    Its errors are one line for each account, since the client also prints the statement. Raises SshError.
    """
    local = """SET NAMES utf8mb4; SET wsrep_sync_wait = 0; SET wsrep_on = OFF, sql_log_bin = OFF,
        slow_query_log = OFF, sql_mode = '', sql_quote_show_create = ON, sql_select_limit = 1000000000;"""
    errors = []
    for login in _ADMINISTRATORS:
        client = shlex.quote(f"{ROOT_CLIENT} {login} --connect-expired-password -NBr")
        script = f"printf '%s\\n' {shlex.quote(local + statements)} | timeout 8 bash -c {client}\n"
        done = in_member(session, service, script, seconds=QUERY_SECONDS)
        if done.ok or done.exit_status == NOT_RUNNING:
            return done
        errors.append(found[0] if (found := re.search("(?m)^ERROR.*", done.stderr)) else "no answer over SQL")
    return replace(done, stderr="\n".join(errors))


def take_inventory(session: Session | Host, service: str, users: Collection[str] = ()) -> Inventory:
    """Read the member's accounts and databases. `users` are the declared accounts, whose grants are read too.

    Raises SshError.
    """
    own = (*OWN, _AGENT)
    names = [*dict.fromkeys([*(account.name for account in own), *users])]
    grants = "".join(_GRANTS.format(name.encode().hex(), n, literal(name)) for n, name in enumerate(names))
    logins = ask(session, service, "logins", accounts=[account.name for account in own])
    if logins.failure:
        return Inventory(failure=logins.failure.partition("\n")[0], declared=tuple(users))
    errors, options = logins.content["errors"], variables.options_in(logins.content["options"])
    done = administer(session, service, f"{_READ}{variables.READ}{POLICIES};\nDELIMITER //\n{grants}")
    found: dict[str, dict[str, str]] = defaultdict(dict)
    granted: dict[str, list[str]] = defaultdict(list)
    account = ""
    for line in done.stdout.split("\n"):
        match line.split("\t"):
            case ["grants", number, _] if number.isdigit():
                account = names[int(number)]
            case [kind, name, value]:
                found[kind][name] = value
            case _:
                granted[account].append(line)
    return Inventory(
        accounts=found["account"],
        refusals={name: error for name, error in errors.items() if _ACCOUNT_FAULT.match(error)},
        grants=granted,
        all_privileges=frozenset(found["privilege"]),
        declared=tuple(users),
        databases=found["database"],
        policies=tuple(found["policy"]),
        changed_variables=variables.changed_variables(found["variable"], options),
        has_tls=bool(found["certificate"]),
        tls_accounts=frozenset(found["tls"]),
        failure=failure_of(done).partition("\n")[0],
    )
