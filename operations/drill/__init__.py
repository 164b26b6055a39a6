"""`drill`: failures on purpose, under a client that writes. Tests and benchmarks use its parts too."""
