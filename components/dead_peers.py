"""Kernel settings with which a container gives up on a dead client, and so frees its sessions and locks.

TCP keepalive probes only idle connections. If the client dies before it has acknowledged a reply, the kernel
retransmits instead, by default for 15 minutes. `tcp_retries2` = N limits that to 0.2 s * (2^(N+1) - 1).
HAProxy's `tcp-ut` is no substitute, because it also cuts a live client that pauses while it reads a result.
A service that was created without them gets them from its server (components/host/priority.py).
"""

#: A database member gives up after 13 s, or 20 s if the connection is idle. That leaves time for a commit
#: that first waits for the lost server's eviction.
#: The keepalive is for Percona's server; MariaDB has options for it (supervisor/flavors/mariadb.py).
MEMBER_SYSCTLS = {
    "net.ipv4.tcp_retries2": "5",
    "net.ipv4.tcp_keepalive_time": "10",
    "net.ipv4.tcp_keepalive_intvl": "2",
    "net.ipv4.tcp_keepalive_probes": "5",
}
#: A load balancer gives up after 51 s.
BALANCER_SYSCTLS = {"net.ipv4.tcp_retries2": "7"}
