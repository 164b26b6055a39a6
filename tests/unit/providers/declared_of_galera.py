"""One of each resource that is about Galera or its databases, with everything that it can be given."""

from collections.abc import Callable

from pulumi.dynamic import Resource

from providers import galera, ssh

SSH: ssh.SshInputs = {"host": "h", "privateKey": "k"}
VOLUME: galera.MemberVolume = {"member": "galera-1", "ssh": SSH, "volume": "v"}

#: As RESOURCES in `declared_resources`.
OF_GALERA: dict[str, tuple[Callable[[], Resource], set[str]]] = {
    "ClusterBirth": (
        lambda: galera.ClusterBirth(
            "r", galera.ClusterBirthArgs(ssh_of_members=[], first="galera-1", cluster_name="galera")
        ),
        set(),
    ),
    "SyncedMember": (
        lambda: galera.SyncedMember(
            "r",
            galera.SyncedMemberArgs(
                ssh=SSH,
                manager_ssh=SSH,
                member="m",
                service="m",
                port=3306,
                cluster_name="galera",
                cluster_uuid="u",
                password="p",
            ),
        ),
        {"password"},
    ),
    "MemberSeat": (
        lambda: galera.MemberSeat(
            "r",
            galera.MemberSeatArgs(
                managers=[SSH],
                service="galera",
                label="galera-swarm.seat.galera",
                node_id="n",
                hostname="db-1",
                rank=1,
                cluster_name="galera",
                port=3306,
                password="p",
            ),
        ),
        {"password"},
    ),
    "AbsentMembers": (
        lambda: galera.AbsentMembers("r", galera.AbsentMembersArgs(members=[VOLUME], absent=["galera-3"])),
        set(),
    ),
    "TlsDemand": (
        lambda: galera.TlsDemand(
            "r", galera.TlsFilesArgs(ssh=SSH, server_id="1", volume="galera-tls", files={"demanded": ""})
        ),
        set(),
    ),
    "TlsFiles": (
        lambda: galera.TlsFiles(
            "r", galera.TlsFilesArgs(ssh=SSH, server_id="1", volume="galera-tls", files={"clients.pem": "p"})
        ),
        {"files"},
    ),
    "TriedConfiguration": (
        lambda: galera.TriedConfiguration(
            "r",
            galera.TriedConfigurationArgs(
                members=[VOLUME],
                image="mariadb",
                scripts="s",
                python_image="python",
                my_cnf="c",
                settings={"a": "b"},
            ),
        ),
        {"my_cnf"},
    ),
    "Database": (
        lambda: galera.Database(
            "r", galera.DatabaseArgs(members=[SSH], port=3306, root_password="p", database="d")
        ),
        {"root_password"},
    ),
    "DatabaseUser": (
        lambda: galera.DatabaseUser(
            "r",
            galera.DatabaseUserArgs(members=[SSH], port=3306, root_password="p", user="u", password="q"),
        ),
        {"root_password", "password"},
    ),
    "RootAccount": (
        lambda: galera.RootAccount("r", galera.RootAccountArgs(members=[SSH], port=3306, root_password="p")),
        {"root_password"},
    ),
}
