"""Chooses and runs what `.ci/run` runs after `make test`. It needs only the standard library."""
