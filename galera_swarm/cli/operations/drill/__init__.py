"""`galera-swarm drill`: injects failures while a client writes. Tests and benchmarks use its parts too."""
