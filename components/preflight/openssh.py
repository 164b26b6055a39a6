"""The preflight's check that OpenSSH can log in to a server; its other checks use paramiko.

The Docker provider, the stack's lock and `galera-swarm sql` need OpenSSH. A tunnel sends all logins through
one SSH connection, for a server whose firewall limits the rate of new ones (`limited_at`).
"""

import subprocess
from dataclasses import replace
from pathlib import Path

from components.preflight.contact import Contact
from providers.server_checks import Finding
from providers.ssh import Login
from providers.ssh.remote_command import through_openssh

_SECONDS = 60
_FIXES = {
    "UNPROTECTED PRIVATE KEY": "run `chmod 600` on that key",
    "Bad configuration option": "install OpenSSH 8.5 or newer on this workstation",
}


def tried_with_openssh(server: Contact, root: Path, *, is_new: bool) -> Contact:
    """Test the login with OpenSSH.

    Return the server with a tunnel in its login if it needs one, or with the failure.
    """
    login, tunnel_failure = server.login, ""
    if tunnel := login.tunnel or server.limited_at:
        if not (tunnel_failure := _failure(replace(login, tunnel=tunnel), root)):
            return replace(server, login=replace(login, tunnel=tunnel))
        server = replace(server, login=replace(login, tunnel=None))
    if error := _failure(server.login, root):
        fix = next((fix for words, fix in _FIXES.items() if words in error), "correct what OpenSSH names")
        return replace(server, findings=[Finding(server.name, "login", f"OpenSSH fails ({error})", fix)])
    if tunnel_failure:
        problem = f"its firewall limits SSH connections, and they cannot be shared ({tunnel_failure})"
        fix = f"let {login.user} log in from the server's own address too, or replace the limit with an allow"
        return replace(
            server, findings=[Finding(server.name, "login", problem, f"{fix} rule", is_warning=not is_new)]
        )
    return server


def _failure(login: Login, root: Path) -> str:
    command = through_openssh(["ssh", *login.openssh_options(root), "-T", *login.destination], "true")
    try:
        done = subprocess.run(command, input=b"", capture_output=True, timeout=_SECONDS, check=False)
    except (OSError, subprocess.TimeoutExpired) as exc:
        return f"ssh: {exc.strerror}" if isinstance(exc, OSError) else f"no answer within {_SECONDS} s"
    error = " ".join(word for word in done.stderr.decode(errors="replace").split() if word.strip("@"))
    return (error[:400] or f"exit status {done.returncode}") if done.returncode else ""
