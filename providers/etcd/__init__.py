"""Resources of an etcd cluster: adding members, and checks before and after they restart."""

from providers.etcd.added_member import AddedMember, AddedMemberArgs, AddedMemberProvider
from providers.etcd.errors import EtcdError
from providers.etcd.member_provider import EtcdMember, EtcdMemberArgs, EtcdMemberProvider
from providers.etcd.peers import EtcdPeer
from providers.etcd.release_provider import EtcdRelease, EtcdReleaseArgs, EtcdReleaseProvider
from providers.etcd.restart_check import EtcdRestartCheck, EtcdRestartCheckArgs, EtcdRestartCheckProvider
