# shellcheck shell=bash
# This file discovers peers in mode `ordered`, where all members share one name in Swarm's DNS. There is no
# external registry, so the claim_* hooks allow every decision. Mode `homogeneous` replaces this file with
# etcd/discovery.sh.

start_discovery() { :; }
end_discovery() { :; }

# Each hook may veto a decision by returning 1, with the reason in refused and refused_until.
claim_join() { :; } # UUID
claim_initial_bootstrap() { :; } # PERMIT
claim_bootstrap() { :; } # UUID

# Prints one address per line, without our own.
peer_addresses() {
    resolved_peers | without_own_addresses
}
