"""The Pulumi components of a stack: servers, swarm, overlay network, Galera and the optional services."""
