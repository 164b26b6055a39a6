"""OS updates after the first preparation: limits for automatic ones, and `galera-swarm patch`."""

from typing import Literal

from components.host.packages import family_check
from components.host.script import Part, render, shell

Step = Literal["refresh_lists", "restrain_automatic_updates", "download_updates", "install_updates"]


def automatic_updates() -> Part:
    """Keeps unattended-upgrades, needrestart and dnf-automatic from restarting Docker or the server."""
    return Part(
        values={"etc": "/etc"}, functions=shell("automatic_updates"), call="restrain_automatic_updates"
    )


def patch_script(hostname: str, *steps: Step) -> str:
    """Runs the steps, then prints `packages NAME…` for pending updates, `reboot REASON`, and the release
    that runs as `docker VERSION` and will run after them as `next-docker VERSION`.

    It runs to its end if the caller is killed, and the next one waits for it.
    """
    update_script = automatic_updates()
    values = {
        **update_script.values,
        "start_policy": "",
        "boot_dir": "/boot",
        "reboot_flag": "/run/reboot-required",
    }
    parts = [
        family_check(),
        Part(values=values, functions=update_script.functions),
        *(Part(functions=shell("patch"), call=step) for step in steps),
    ]
    return render(host=hostname, parts=parts, closing="tell_updates")
