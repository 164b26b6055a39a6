"""Stacks of the real program: their Galera members through bootstraps, changes and faults."""
