"""`galera-swarm status`: the live health of a deployed stack, as one screen or as JSON."""
