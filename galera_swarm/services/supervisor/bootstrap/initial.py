"""Performs the initial bootstrap, once per cluster, and only with a permit.

That is a token which the Pulumi resource ClusterBirth writes into one member's volume. The data is built in
a separate directory, with accounts and init scripts, and then moved into place. After a kill at any point,
the next start begins again or continues. The volume holds these entries:

birth/        the input: the permit, the init scripts and their settings (providers/galera/birth_offer.py)
refused/      the same after a failure, without the scripts and with a file `reason`
newborn.tmp/  being built; a restart discards it
newborn/      complete, being moved into place
born          the permit that was used
"""

import os
import re
import shutil
from contextlib import suppress

from galera_swarm.services.supervisor.bootstrap.dump_files import require_complete_zstd_dump
from galera_swarm.services.supervisor.bootstrap.init_scripts import InitScripts
from galera_swarm.services.supervisor.flavors.base import Flavor
from galera_swarm.services.supervisor.flavors.errors import SetupError
from galera_swarm.services.supervisor.log import say
from galera_swarm.services.supervisor.state import State
from galera_swarm.services.supervisor.volume import CREATING_PERMIT, sync


class InitialBootstrap:
    """Its methods raise OSError."""

    def __init__(self, state: State, flavor: Flavor) -> None:
        self._state, self._volume, self._flavor = state, state.volume, flavor

    def _delete(self, *names: str) -> None:
        for name in filter(self._volume.has, names):
            shutil.rmtree(self._volume.keep / name)

    def load_permit(self) -> None:
        """Look for an unused permit, and finish what a kill has interrupted."""
        with suppress(OSError):
            self._archive_if_refused()
        permit = self._volume.read("birth/permit")
        if permit and permit == self._volume.read("born"):
            shutil.rmtree(self._volume.keep / "birth", ignore_errors=True)
            permit = ""
        self._state.permit = permit if re.fullmatch("[A-Za-z0-9._:-]{1,200}", permit) else ""

    def has_data(self) -> bool:
        """Return whether the data was created under the present permit."""
        return bool(self._state.permit) and self._volume.read(CREATING_PERMIT) == self._state.permit

    def create_data(self) -> bool:
        """Return False if that has failed, or if the input has changed meanwhile."""
        volume, permit, failure = self._volume, self._state.permit, ""
        say(f"Initial bootstrap: creating the data directory (permit {permit})")
        offer = volume.lines("birth/permit")
        try:
            self._build(permit)
        except SetupError as exc:
            failure = str(exc)
        except OSError as exc:
            failure = f"the data directory could not be created: {exc}"
        if offer != volume.lines("birth/permit"):
            say("Initial bootstrap: the init scripts have changed; starting again")
            return False
        if failure:
            self._refuse(failure + volume.room_left())
            return False
        os.sync()
        (volume.keep / "newborn.tmp").rename(volume.keep / "newborn")
        sync(volume.keep)
        self.place_data()
        return True

    def _build(self, permit: str) -> None:
        flavor, keep = self._flavor, self._volume.keep
        self._delete("newborn.tmp", "refused")
        for script in sorted(filter(os.path.isfile, keep.glob("birth/initdb.d/*"))):
            require_complete_zstd_dump(script)
        (directory := keep / "newborn.tmp").mkdir(0o700)
        flavor.install_data(directory, flavor.time_zone_statements() + flavor.account_statements())
        InitScripts(flavor, self._volume, directory).run()
        (directory / os.path.basename(CREATING_PERMIT)).write_text(f"{permit}\n")

    def _refuse(self, reason: str) -> None:
        """Withdraw the permit until a new one arrives, since retries would fail the same way forever."""
        say("Initial bootstrap failed: " + reason.replace("\n", "\ngalera-swarm:   | "))
        self._delete("newborn.tmp")
        self._volume.write_durably("birth/reason", reason)
        self._archive_if_refused()

    def _archive_if_refused(self) -> None:
        keep = self._volume.keep
        if self._volume.has("birth/reason"):
            self._delete("refused", "birth/initdb.d")
            (keep / "birth").rename(keep / "refused")
            sync(keep)

    def place_data(self) -> None:
        """Each entry is renamed atomically, so after a kill the next start moves the rest."""
        volume = self._volume
        if (directory := volume.keep / "newborn").is_dir():
            for entry in sorted(directory.iterdir()):
                entry.replace(volume.data / entry.name)
            sync(volume.data)
            directory.rmdir()
            sync(volume.keep)

    def finish(self) -> None:
        """Call this once the cluster is Primary. Until then, a restart finds the permit and continues."""
        if self.has_data():
            permit = self._state.permit
            self._volume.write_durably("born", permit)
            self._delete("birth")
            self._state.permit = ""
            say(f"Initial bootstrap: the cluster is created (permit {permit})")
