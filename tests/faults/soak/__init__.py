"""Faults during everything else, on a deployed stack: `make soak`."""
