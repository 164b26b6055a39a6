"""Checks of section `backup`.

`settings.parse` runs each of `CHECKS` on the stack file, unless a key in its `reads` is invalid. A "store" is
a restic repository. `context.running` is {} for a new stack, and `context.listed` holds the user's existing
servers.
"""

import re
from collections.abc import Iterator
from urllib.parse import urlsplit

from galera_swarm.settings import my_cnf
from galera_swarm.settings.checks.check import Check, Context
from galera_swarm.settings.checks.images import version
from galera_swarm.settings.cron import CronError, expanded
from galera_swarm.settings.model.backup import Backup, BackupStore
from galera_swarm.settings.problems import Problem, show

#: The oldest server that backups are supported on.
OLDEST = (10, 9, 0)
#: Server options that would make a restore from the binary log incomplete or impossible.
_UNFIT = {
    "binlog_do_db": "lacks all other databases, and a restore would",
    "binlog_ignore_db": "lacks a database, and a restore would",
    "encrypt_binlog": "cannot be replayed from a backup",
}
_OFF = ("0", "off", "false")
_S3_REQUIRED = ("endpoint", "bucket", "access_key", "secret_key")


def _section(context: Context) -> Backup | None:
    """Return the section, or None if backups are disabled."""
    section = context.config.backup
    return section if section.enabled else None


def schedules(context: Context) -> Iterator[Problem]:
    """Require valid cron schedules."""
    section = context.config.backup
    for key, given in {"schedule": section.schedule, "verify": section.verify}.items():
        try:
            expanded(given)
        except CronError as exc:
            yield Problem(key=f"backup.{key}", value=show(given), text=str(exc))


def members(context: Context) -> Iterator[Problem]:
    """Require a recent MariaDB in mode `ordered`, where each member has its own volume."""
    database = context.config.database
    if _section(context) and database.mode != "ordered":
        yield Problem(key="backup.enabled", text="needs database.mode ordered")
    elif _section(context) and database.flavor != "mariadb":
        yield Problem(key="backup.enabled", text="needs database.flavor mariadb")
    elif _section(context) and (version(database.effective_image, "mariadb") or OLDEST) < OLDEST:
        text = "needs MariaDB 10.9 or newer (database.image), whose log can be replayed up to a transaction"
        yield Problem(key="backup.enabled", text=text)


def log(context: Context) -> Iterator[Problem]:
    """Require a complete binary log that can be replayed on another server."""
    if not _section(context):
        return
    for option in my_cnf.read(context.config.database.my_cnf):
        name = option.name.lower().replace("-", "_").removeprefix("loose_")
        if name in _UNFIT and (option.value or "1").lower() not in _OFF:
            text = (
                f"has {name}, with which the log {_UNFIT[name]}: leave it out, or switch backup.enabled off"
            )
            yield Problem(key="database.myCnf", text=text)


def own_store(context: Context) -> Iterator[Problem]:
    """Validate a `directory` repository."""
    if (section := _section(context)) and section.to.kind == "directory":
        yield from _directory(context, section.to, "backup.to")


def own_bucket(context: Context) -> Iterator[Problem]:
    """Require all settings of an S3 repository."""
    if (section := _section(context)) and section.to.kind == "s3":
        yield from _bucket(section.to, "backup.to")


def source(context: Context) -> Iterator[Problem]:
    """Require `restoreFrom` to have a password, and not to overlap the repository that this stack prunes."""
    section, key = _section(context), "backup.restoreFrom"
    if section is None or (store := section.restore_from) is None:
        return
    if not store.password:
        text = "is missing: `galera-swarm output backupPassword --show-secrets` prints it in the other stack"
        yield Problem(key=f"{key}.password", text=text)
    yield from _directory(context, store, key) if store.kind == "directory" else _bucket(store, key)
    theirs, ours = _place(context, store), _place(context, section.to)
    if ours[: len(theirs)] == theirs or theirs[: len(ours)] == ours:
        text = "overlaps backup.to, where this stack writes and prunes: give backup.to a separate location"
        yield Problem(key=key, text=text)


def _place(context: Context, store: BackupStore) -> list[str]:
    """Return the repository's location as a list: kind, host and path components."""
    if store.kind == "directory":
        path = f"{store.server or context.config.servers.names[0]}/{store.path}"
    else:
        url = urlsplit(store.endpoint or "")
        host = re.sub(r":(80|443)$", "", url.netloc.lower())
        path = f"{host}/{url.path}/{store.bucket}/{store.prefix}"
    return [store.kind, *filter(None, path.split("/"))]


def _directory(context: Context, store: BackupStore, key: str) -> Iterator[Problem]:
    """Require a server of this stack and a dedicated absolute path."""
    names = context.config.servers.names
    server, path = store.server or names[0], store.path
    if server not in names:
        text = f"must be one of the servers: {', '.join(names)}"
        yield Problem(key=f"{key}.server", value=show(server), text=text)
    if not path.startswith("/") or path.rstrip("/").count("/") < 2 or {"..", "."} & set(path.split("/")):
        text = "must be an absolute path, two levels deep at least, such as /var/backups/galera-swarm"
        yield Problem(key=f"{key}.path", value=show(path), text=text)


def _bucket(store: BackupStore, key: str) -> Iterator[Problem]:
    for name, value in store.model_dump(include=set(_S3_REQUIRED), by_alias=True).items():
        if not value:
            yield Problem(key=f"{key}.{name}", text="is missing: kind s3 needs it")
    endpoint = store.endpoint or "https://x"
    if urlsplit(endpoint).scheme not in ("http", "https") or not urlsplit(endpoint).netloc:
        text = "must be a URL, such as https://s3.eu-de.cloud-object-storage.appdomain.cloud"
        yield Problem(key=f"{key}.endpoint", value=show(endpoint), text=text)
    elif store.bucket:
        yield from _bucket_twice(endpoint, store.bucket, key)
    if "://" in (name := store.bucket or ""):
        text = f"must be the bucket's name alone: write {name.partition('://')[2].partition('/')[0]}"
        yield Problem(key=f"{key}.bucket", value=show(name), text=text)
    if store.ca_certificate and "-----BEGIN CERTIFICATE-----" not in store.ca_certificate:
        yield Problem(key=f"{key}.caCertificate", text="must be a certificate in PEM, not the name of a file")


def _bucket_twice(endpoint: str, name: str, section: str) -> Iterator[Problem]:
    """Report an endpoint that already contains the bucket.

    restic appends the bucket. With the bucket's own address it creates a repository that it cannot open.
    """
    url, key = urlsplit(endpoint), f"{section}.endpoint"
    if url.netloc.lower().startswith(f"{name.lower()}.") and "." in (host := url.netloc[len(name) + 1 :]):
        text = f"has the bucket in its host name, so backups could not be read: write {url.scheme}://{host}"
        if re.match(r"s3[.-]", host):
            yield Problem(key=key, value=show(endpoint), text=text)
        else:  # a storage may be called like its bucket
            text = (
                "begins with the bucket's name: if it is the bucket's own address, write"
                f" {url.scheme}://{host}"
            )
            yield Problem(key=key, value=show(endpoint), text=text, is_warning=True)
    elif url.path.strip("/").partition("/")[0] == name:
        text = (
            f"names the bucket, as {section}.bucket does, so backups go to {name}/{name}/: for a new"
            f" repository write {url.scheme}://{url.netloc}"
        )
        yield Problem(key=key, value=show(endpoint), text=text, is_warning=True)


def unseen_password(context: Context) -> Iterator[Problem]:
    """Refuse a `passwordStored` copied from another stack's file, if the repository outlives the stack."""
    backup = context.config.backup
    is_claimed = backup.enabled and backup.password_stored and backup.password is None
    if is_claimed and context.running == {} and (backup.to.kind == "s3" or context.listed):
        text = "cannot be true for a new stack, which generates its own; unset it, or run recover-state"
        yield Problem(key="backup.passwordStored", text=text)


_ON = "backup.enabled"
#: Only for the program: to `check` in a fresh clone, every stack is new.
UNSEEN_PASSWORD = Check(reads=(_ON, "backup.password", "backup.to.kind"), find=unseen_password)

CHECKS = (
    Check(reads=("backup.schedule", "backup.verify"), find=schedules),
    Check(reads=(_ON, "database.mode", "database.flavor", "database.image"), find=members),
    Check(reads=(_ON, "database.myCnf"), find=log),
    Check(reads=(_ON, "backup.to", "servers.count", "servers.hostnamePrefix"), find=own_store),
    Check(reads=(_ON, "backup.to"), find=own_bucket),
    Check(
        reads=(_ON, "backup.restoreFrom", "backup.to", "servers.count", "servers.hostnamePrefix"),
        find=source,
    ),
)
