"""One of each resource of the program, with everything that it can be given."""

from collections.abc import Callable

from pulumi.dynamic import Resource

from providers import (
    aerospike,
    backup,
    consul,
    etcd,
    galera,
    load_balancer,
    monitoring,
    pki,
    revisions,
    secrets,
    ssh,
    swarm,
    topology,
    wordpress,
)
from tests.unit.providers.declared_of_galera import OF_GALERA, SSH

#: The packages that define them.
MODULES = (
    aerospike,
    backup,
    consul,
    etcd,
    galera,
    load_balancer,
    monitoring,
    pki,
    revisions,
    secrets,
    ssh,
    swarm,
    topology,
    wordpress,
)

TOPOLOGY = topology.TopologyArgs(
    servers=[],
    managers=1,
    copies={"aerospike": {"servers": [], "copies": 2}},
    protected=["db-1"],
    consul={"datacenter": "dc1", "domain": "consul"},
    uploads={"kind": "nfs"},
)

#: How each is declared, and which of its properties are secrets.
RESOURCES: dict[str, tuple[Callable[[], Resource], set[str]]] = {
    **OF_GALERA,
    "HostKey": (
        lambda: ssh.HostKey("r", ssh.HostKeyArgs(server_id="1", host="h", private_key="k")),
        {"private_key"},
    ),
    "Revisions": (lambda: revisions.Revisions("r", {"spec": "a"}), set()),
    "SwarmInit": (
        lambda: swarm.SwarmInit("r", swarm.SwarmInitArgs(ssh=SSH, server_id="1", advertise_address="a")),
        {"manager_token", "worker_token"},
    ),
    "SwarmPeers": (
        lambda: swarm.SwarmPeers(
            "r", swarm.SwarmPeersArgs(name="a", ssh=SSH, prepared="1", peers={"a": "10.0.0.1"}, others=[SSH])
        ),
        set(),
    ),
    "SwarmNode": (
        lambda: swarm.SwarmNode(
            "r",
            swarm.SwarmNodeArgs(
                ssh=SSH,
                server_id="1",
                hostname="db1",
                managers=[SSH],
                role="worker",
                join_address="a:2377",
                join_token="t",
                swarm_id="s",
                advertise_address="a",
            ),
        ),
        {"join_token"},
    ),
    "InstalledSite": (
        lambda: wordpress.InstalledSite(
            "r",
            wordpress.InstalledSiteArgs(
                servers=[SSH],
                managers=[SSH],
                services={"wordpress": 2},
                port=8080,
                title="t",
                admin_user="u",
                admin_email="m",
                admin_password="p",
            ),
        ),
        {"admin_password"},
    ),
    "ServingBalancer": (
        lambda: load_balancer.ServingBalancer(
            "r",
            load_balancer.ServingBalancerArgs(
                ssh=SSH, manager_ssh=[SSH], service="s", writer_port=1, reader_port=2, password="p"
            ),
        ),
        {"password"},
    ),
    "RandomPassword": (
        lambda: secrets.RandomPassword("r", secrets.RandomPasswordArgs()),
        {"result"},
    ),
    "AddedMember": (
        lambda: etcd.AddedMember(
            "r",
            etcd.AddedMemberArgs(
                server_id="1",
                ssh=SSH,
                name="etcd-1",
                peer_url="u",
                peers=[],
                volume="v",
                token="t",
                settings="{}",
            ),
        ),
        set(),
    ),
    "EtcdMember": (
        lambda: etcd.EtcdMember(
            "r", etcd.EtcdMemberArgs(server_id="1", ssh=SSH, name="etcd-1", peer_url="u", peers=[])
        ),
        set(),
    ),
    "EtcdRestartCheck": (
        lambda: etcd.EtcdRestartCheck(
            "r", etcd.EtcdRestartCheckArgs(ssh=SSH, member="etcd-1", certificate="c", triggers=["t"])
        ),
        set(),
    ),
    "Authority": (
        lambda: pki.Authority("r", pki.AuthorityArgs(common_name="c")),
        {"private_key", "heir_key"},
    ),
    "Certificate": (
        lambda: pki.Certificate(
            "r",
            pki.CertificateArgs(
                authority_id="i", authority_certificate="c", authority_key="k", common_name="etcd-1"
            ),
        ),
        {"private_key", "authority_key"},
    ),
    "JoinedNode": (
        lambda: aerospike.JoinedNode(
            "r",
            aerospike.JoinedNodeArgs(
                node="aerospike-1",
                nodes=[{"node": "aerospike-1", "ssh": SSH}],
                port=3000,
                cluster_name="aerospike",
                managers=[SSH],
            ),
        ),
        set(),
    ),
    "StableCluster": (
        lambda: aerospike.StableCluster(
            "r",
            aerospike.StableClusterArgs(
                cluster_name="aerospike",
                nodes=[{"node": "aerospike-1", "ssh": SSH}],
                port=3000,
                managers=[SSH],
            ),
        ),
        set(),
    ),
    "TopologyGuard": (
        lambda: topology.TopologyGuard("r", topology.TopologyGuardArgs(**vars(TOPOLOGY))),
        set(),
    ),
    "TopologySettled": (
        lambda: topology.TopologySettled("r", topology.TopologySettledArgs(topology=TOPOLOGY, attempt="a")),
        set(),
    ),
    "HostNetwork": (
        lambda: swarm.HostNetwork("r", swarm.HostNetworkArgs(swarm_id="s", managers=[SSH])),
        set(),
    ),
    "PinnedImage": (
        lambda: swarm.PinnedImage("r", swarm.PinnedImageArgs(image="mariadb", servers=[SSH])),
        set(),
    ),
    "RunningService": (
        lambda: swarm.RunningService("r", swarm.RunningServiceArgs(service="s", managers=[SSH])),
        set(),
    ),
    "SwarmHeartbeat": (
        lambda: swarm.SwarmHeartbeat("r", swarm.SwarmHeartbeatArgs(swarm_id="s", managers=[SSH])),
        set(),
    ),
    "TaskCount": (
        lambda: swarm.TaskCount("r", swarm.TaskCountArgs(service="s", managers=[SSH], spec="d")),
        set(),
    ),
    "BackupTools": (
        lambda: backup.BackupTools(
            "r",
            backup.BackupToolsArgs(
                ssh=SSH, server_id="1", image="restic", python_image="python", volume="v", directory="/d"
            ),
        ),
        set(),
    ),
    "PythonVolume": (
        lambda: backup.PythonVolume(
            "r", backup.PythonVolumeArgs(ssh=SSH, node_id="1", image="python", volume="v")
        ),
        set(),
    ),
    "TriedPorts": (
        lambda: monitoring.TriedPorts(
            "r", monitoring.TriedPortsArgs(ssh=SSH, server="db-1", ports={"monitoring.port": 9090})
        ),
        set(),
    ),
    "TriedReceivers": (
        lambda: monitoring.TriedReceivers(
            "r",
            monitoring.TriedReceiversArgs(ssh=SSH, mail_server="m:25", password="p", webhook="https://w/k"),
        ),
        {"password", "webhook"},
    ),
    "TriedRules": (
        lambda: monitoring.TriedRules("r", monitoring.TriedRulesArgs(ssh=SSH, image="i", rules="groups: []")),
        set(),
    ),
    "AgentVolume": (
        lambda: consul.AgentVolume(
            "r",
            consul.AgentVolumeArgs(
                ssh=SSH,
                server_id="1",
                node="n",
                role="server",
                address="a",
                volume="v",
                peers=[SSH],
                peer_addresses=["a"],
                http_port=8500,
                rpc_port=8300,
                token="t",
            ),
        ),
        {"token"},
    ),
    "ServerRestartCheck": (
        lambda: consul.ServerRestartCheck(
            "r",
            consul.ServerRestartCheckArgs(
                ssh=SSH, member="n", certificate="c", servers=["n"], http_port=8500, token="t", triggers=["t"]
            ),
        ),
        {"token"},
    ),
    "WorkingAgent": (
        lambda: consul.WorkingAgent(
            "r",
            consul.WorkingAgentArgs(
                ssh=SSH,
                server_id="1",
                manager_ssh=[SSH],
                node="n",
                role="server",
                address="a",
                service="s",
                volume="v",
                peers=[SSH],
                expected=3,
                http_port=8500,
                rpc_port=8300,
                token="t",
            ),
        ),
        {"token"},
    ),
    "AclSystem": (
        lambda: consul.AclSystem(
            "r", consul.AclSystemArgs(servers=[SSH], http_port=8500, management_token="t", tokens=[])
        ),
        {"management_token"},
    ),
    "WorkingConsul": (
        lambda: consul.WorkingConsul(
            "r",
            consul.WorkingConsulArgs(
                servers=[SSH],
                server_names=["n"],
                agents=["n"],
                service="db",
                instances=["galera-1"],
                http_port=8500,
                token="t",
            ),
        ),
        {"token"},
    ),
    "ServerResolver": (
        lambda: consul.ServerResolver(
            "r",
            consul.ServerResolverArgs(
                ssh=SSH, server_id="1", node="n", address="a", domain="consul", script="s"
            ),
        ),
        set(),
    ),
}
