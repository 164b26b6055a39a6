"""Resources of a Galera cluster: the initial bootstrap, readiness checks, databases and users."""

# Resources import Pulumi's SDK, which takes longer than most commands that use this package.
lazy from providers.galera.absent import AbsentMembers, AbsentMembersArgs, AbsentMembersProvider
lazy from providers.galera.birth_provider import (
    ClusterBirth,
    ClusterBirthArgs,
    ClusterBirthProvider,
    InitScripts,
    MemberVolume,
)
lazy from providers.galera.database_provider import Database, DatabaseArgs, DatabaseProvider
lazy from providers.galera.errors import GaleraError
lazy from providers.galera.member_view import member_name, place_label
lazy from providers.galera.root_account import RootAccount, RootAccountArgs, RootAccountProvider
lazy from providers.galera.seat_provider import MemberSeat, MemberSeatArgs, MemberSeatProvider
lazy from providers.galera.synced_provider import SyncedMember, SyncedMemberArgs, SyncedMemberProvider
lazy from providers.galera.tls_files import (
    TlsDemand,
    TlsDemandProvider,
    TlsFiles,
    TlsFilesArgs,
    TlsFilesProvider,
)
lazy from providers.galera.tried_configuration import (
    TriedConfiguration,
    TriedConfigurationArgs,
    TriedConfigurationProvider,
)
lazy from providers.galera.user_provider import DatabaseUser, DatabaseUserArgs, DatabaseUserProvider, Grant
