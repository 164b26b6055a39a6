"""Writes the server's option file: our defaults, the user's files, and then the options that we control."""

import errno
import re
import stat
from contextlib import suppress
from pathlib import Path

from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.run_files import RunFiles
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.volume import Volume

_LIBRARY_DIRECTORIES = ("/usr/lib/galera", "/usr/lib", "/usr/lib64/galera-4", "/usr/lib64/galera4")
#: These timeouts are for failureDetection `fast`: a dead member delays a write by at most 3 s. Galera
#: requires keepalive < suspect < inactive and install < inactive. A member that is silent for suspect_timeout
#: is evicted, and returns by IST. pc.recovery is off, so that only the members' election bootstraps a Primary
#: component, never a leftover file.
_PROVIDER_DEFAULTS = (
    "evs.keepalive_period=PT0.5S;evs.inactive_check_period=PT0.25S;evs.suspect_timeout=PT1.5S;"
    "evs.inactive_timeout=PT4S;evs.install_timeout=PT3S;evs.join_retrans_period=PT0.1S;gmcast.peer_timeout=PT2S;"
    "pc.recovery=false;pc.wait_prim_timeout=PT15S;gcache.recover=yes;"
)
#: A socket that accepts both TLS and plain connections blocks for up to 0.75 s on each new one
#: (gu_asio_stream_engine.cpp). Several such waits can add up.
_WHILE_TLS_IS_OPTIONAL = (
    "socket.dynamic=yes;evs.suspect_timeout=PT5S;evs.inactive_timeout=PT12S;evs.install_timeout=PT10S;"
    "gmcast.peer_timeout=PT6S;"
)
#: The ends of the entries in the data directory that an SST must not delete.
_KEPT_BY_SST = (
    *(r"\.pem", r"galera\.cache", "sst_in_progress", r"\.sst", "sst-xb-tmpdir", r"gvwstate\.dat"),
    *(r"grastate\.dat", r"\.err", r"\.log", "/lost.found", r"/\.galera-swarm"),
)
#: The directory of a log or audit file that is set to an absolute path.
_LOG_DIRECTORY = re.compile(r"(?m)^--[a-z_-]*(?:log|audit.file)[a-z_-]*=(/.+)/[^/\n]*$")


def provider_options(settings: Settings, paths: Paths) -> str:
    """The later option wins. Galera verifies the issuer of a peer's certificate, but no name."""
    text = f"{_PROVIDER_DEFAULTS}gcache.size={settings.gcache_mb}M;{settings.provider_options}"
    text += f"gmcast.segment={settings.segment};" if settings.segment else ""
    if settings.tls_members:
        own, authority = paths.run / "tls/members.pem", paths.run / "tls/members-authority.pem"
        text += f"socket.ssl=yes;socket.ssl_cert={own};socket.ssl_key={own};socket.ssl_ca={authority};"
        text += "" if settings.tls_members == "required" else _WHILE_TLS_IS_OPTIONAL
    return text


def server_options(flavor: Flavor, library: Path) -> list[str]:
    settings, paths, tls = flavor.settings, flavor.paths, flavor.paths.run / "tls"
    # wsrep_sst_galera_swarm selects this group for an encrypted transfer. With ssl-mode alone, MariaDB before
    # 10.11.19, 11.4.13 and 11.8.9 falls back to plain text if a certificate or key is missing (MDEV-28233).
    encrypted_transfer = [
        *("[sst-tls]", "transferfmt=socat", "encrypt=3", "ssl-mode=VERIFY_CA"),
        *(f"tca={tls}/members-authority.pem", f"tcert={tls}/members.pem", f"tkey={tls}/members.pem"),
    ]
    return [
        *flavor.default_options(),
        *("[mysqld]", "wsrep_sync_wait=1"),  # A read sees what other members have committed (server.py).
        *paths.includes(),
        *("[mysqld]", f"datadir={paths.data}", f"socket={paths.socket}", "pid_file=/run/mysqld/mysqld.pid"),
        *(f"log_error={paths.log}", "port=3306", "bind_address=0.0.0.0", "skip_name_resolve=ON"),
        *[f"ssl_cert={tls}/clients.pem", f"ssl_key={tls}/clients.pem"] * bool(settings.tls_clients),
        *flavor.own_options,
        *("binlog_format=ROW", "default_storage_engine=InnoDB", "innodb_autoinc_lock_mode=2"),
        *["wsrep_auto_increment_control=OFF"] * settings.has_single_writer,
        *(f"wsrep_provider={library}", f'wsrep_provider_options="{provider_options(settings, paths)}"'),
        *(f"wsrep_cluster_name={settings.cluster}", f"wsrep_node_name={settings.member}"),
        f"wsrep_notify_cmd={paths.program}/notify",
        *flavor.transfer_options,
        "cpat='" + r"\|".join(f".*{end}$" for end in _KEPT_BY_SST) + "'",
        *encrypted_transfer * bool(settings.tls_members),
    ]


def galera_library() -> Path:
    for path in (Path(directory, "libgalera_smm.so") for directory in _LIBRARY_DIRECTORIES):
        if path.exists():
            return path
    raise FileNotFoundError(errno.ENOENT, "this image has no Galera library")


def write_options(flavor: Flavor, *more: str, keep: Path | None = None) -> None:
    """Raises OSError. keep: holds the log directories, in place of our directory in the volume."""
    paths = flavor.paths
    RunFiles(paths.run).write(
        paths.options.name, "\n".join([*server_options(flavor, galera_library()), *more])
    )
    groups = ("mysqld", "server", "mariadb", "mariadbd", "galera")
    with suppress(FileNotFoundError):
        printed = programs.output_of(["my_print_defaults", f"--defaults-file={paths.options}", *groups])
        for directory in _LOG_DIRECTORY.findall(printed):
            link_into(keep or Volume(paths.data).keep, Path(directory), paths)


def link_into(keep: Path, directory: Path, paths: Paths) -> None:
    """Otherwise the logs would be lost with the container, or the server would fail for lack of a directory.

    Crash recovery needs the binary log, so it must stay with the data. Directories that have files, and
    sticky ones such as /tmp, are left alone.
    """
    is_sticky = directory.exists() and directory.stat().st_mode & stat.S_ISVTX
    if is_sticky or directory.is_relative_to(paths.data) or directory.is_relative_to(paths.run):
        return
    kept = keep / f"logs{directory}"
    with suppress(OSError):
        if directory.is_symlink():
            directory.unlink()
        elif directory.exists():
            directory.rmdir()
        for needed in (kept, directory.parent):
            needed.mkdir(parents=True, exist_ok=True)
        directory.symlink_to(kept)
