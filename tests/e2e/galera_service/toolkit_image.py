"""The name of the image that tests build from `toolkit/`, with Percona Toolkit and mydumper."""

TOOLKIT = "galera-swarm-percona-toolkit"
