"""Three servers at Hetzner Cloud, and a Galera cluster on them. See docs/how-to/existing-servers.md."""

from pathlib import Path

import pulumi
import pulumi_hcloud as hcloud

from galera_swarm import deploy, load

key_file = pulumi.Config().get("keyFile") or "~/.ssh/id_ed25519"
key = hcloud.SshKey("db", public_key=Path(f"{key_file}.pub").expanduser().read_text())
network = hcloud.Network("db", ip_range="10.0.0.0/16")
subnet = hcloud.NetworkSubnet(
    "db", network_id=network.id.apply(int), type="cloud", network_zone="eu-central", ip_range="10.0.0.0/24"
)
apart = hcloud.PlacementGroup("db", type="spread")

servers = []
for number in (1, 2, 3):
    name, private_ip = f"db-{number}", f"10.0.0.{10 + number}"
    server = hcloud.Server(
        name,
        name=name,
        server_type="cpx32",
        image="debian-13",
        location="fsn1",
        ssh_keys=[key.id],
        placement_group_id=apart.id.apply(int),
        networks=[hcloud.ServerNetworkArgs(network_id=subnet.network_id, ip=private_ip)],
        # A change of these keys replaces a server, all three at once, where the quorum guard cannot see it.
        opts=pulumi.ResourceOptions(protect=True, ignore_changes=["sshKeys", "userData", "image"]),
    )
    servers.append({"name": name, "host": server.ipv4_address, "privateIp": private_ip, "keyFile": key_file})

deploy(load(pulumi.get_stack(), root=Path.cwd(), existing=servers))
