"""Unit tests of sandbox/nodes and sandbox/cli, without Docker: command lines, decisions, names, archives."""
