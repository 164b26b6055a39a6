"""The scripts and programs that run inside containers. The commands import parts of the agents."""
