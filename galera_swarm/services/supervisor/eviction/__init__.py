"""Evicts a peer as soon as its server has exited, so that writes do not wait for Galera's suspect timeout.

The rules have the numbers of "Evicting a dead member" in docs/internals/member-rules.md.
"""
