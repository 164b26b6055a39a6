"""Resources of a Galera cluster: the initial bootstrap, readiness checks, databases and users."""

from typing import TYPE_CHECKING

from providers import lazy

if TYPE_CHECKING:
    from providers.galera.absent import AbsentMembers, AbsentMembersArgs, AbsentMembersProvider
    from providers.galera.birth_provider import (
        ClusterBirth,
        ClusterBirthArgs,
        ClusterBirthProvider,
        InitScripts,
        MemberVolume,
    )
    from providers.galera.database_provider import Database, DatabaseArgs, DatabaseProvider
    from providers.galera.errors import GaleraError
    from providers.galera.member_view import member_name, place_label
    from providers.galera.root_account import RootAccount, RootAccountArgs, RootAccountProvider
    from providers.galera.seat_provider import MemberSeat, MemberSeatArgs, MemberSeatProvider
    from providers.galera.synced_provider import SyncedMember, SyncedMemberArgs, SyncedMemberProvider
    from providers.galera.tls_files import (
        TlsDemand,
        TlsDemandProvider,
        TlsFiles,
        TlsFilesArgs,
        TlsFilesProvider,
    )
    from providers.galera.tried_configuration import (
        TriedConfiguration,
        TriedConfigurationArgs,
        TriedConfigurationProvider,
    )
    from providers.galera.user_provider import DatabaseUser, DatabaseUserArgs, DatabaseUserProvider, Grant
else:
    __getattr__ = lazy.exports(__name__)
