"""Benchmarks of galera-swarm: each step against its target, and a manual deployment in `baseline`."""
