"""Prepares the container for a member."""

import os
import pwd
import shutil
from contextlib import suppress

from galera_swarm.services.agent_common.client_options import LOCAL_READS, UNVERIFIED, login_options
from galera_swarm.services.supervisor import programs
from galera_swarm.services.supervisor.bootstrap.time_zones import link_former_names
from galera_swarm.services.supervisor.flavors.base import Flavor, server_version
from galera_swarm.services.supervisor.flavors.choice import flavor_of
from galera_swarm.services.supervisor.flavors.options import write_options
from galera_swarm.services.supervisor.priority import become_mysql, set_nice
from galera_swarm.services.supervisor.run_files import CROWDED, ROOT_LOGIN, RunFiles
from galera_swarm.services.supervisor.settings import Paths, Settings
from galera_swarm.services.supervisor.volume import Volume

#: Busy sessions must not delay the health answers.
_NICE = -10


def prepare(settings: Settings, paths: Paths) -> Flavor:
    """The process is no longer root afterwards. Raises OSError."""
    del os.environ["PYTHONPATH"]  # Init scripts may run a Python of their own.
    os.environ["PATH"] += f":{paths.program}"  # The server looks for wsrep_sst_galera_swarm there.
    _make_directories(paths)
    set_nice(0, _NICE)
    become_mysql()
    flavor = flavor_of(settings, paths, server_version())
    write_options(flavor)
    write_root_login(flavor)
    link_former_names(paths.zones)
    return flavor


def _make_directories(paths: Paths) -> None:
    user, keep = pwd.getpwnam("mysql"), Volume(paths.data).keep
    paths.run.mkdir(0o700, exist_ok=True)
    for path in set(paths.run.iterdir()) - {paths.log}:  # A killed server's log may show an inconsistency.
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    if paths.data.stat().st_uid != user.pw_uid:
        programs.run(["chown", "-R", "mysql:", paths.data])
    for directory in (paths.run, paths.socket.parent, keep):
        with suppress(OSError):  # A full volume must not prevent the start.
            directory.mkdir(parents=True, exist_ok=True)
            os.chown(directory, user.pw_uid, user.pw_gid)


def write_root_login(flavor: Flavor) -> None:
    """The login for the extra port wins, while polling/client.py has written one."""
    paths, files = flavor.paths, RunFiles(flavor.paths.run)
    lines = [*LOCAL_READS, *login_options("root", paths.secret("root_password")), f"socket={paths.socket}"]
    lines += [UNVERIFIED] * bool(flavor.settings.tls_clients)
    if flavor.has_extra_port:
        files.write(CROWDED, "")
        lines.append(f"!include {paths.run / CROWDED}")
    files.write(ROOT_LOGIN, "\n".join(lines))
