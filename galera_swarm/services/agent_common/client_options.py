"""Writes option files for the image's clients, which keep passwords out of argument lists."""

#: Our programs ask about one member, above all when it applies nothing, so their reads do not wait for it to
#: catch up. Their DDL runs on a read-only member too.
LOCAL_READS = ("[mysql]", "init-command=SET wsrep_sync_wait = 0 /*M! , wsrep_OSU_method = TOI */")
#: From 11.4 on, clients would verify the certificate, needlessly within one container.
UNVERIFIED = "disable-ssl-verify-server-cert"


def login_options(user: str, password: str) -> list[str]:
    """Return the lines that begin the group [client]. The later of two options wins."""
    quoted = password.replace("\\", "\\\\").replace('"', '\\"')
    return ["[client]", f"user={user}", f'password="{quoted}"']
