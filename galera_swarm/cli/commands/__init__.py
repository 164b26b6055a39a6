"""The command tree of `galera-swarm`. Make targets are shims over it.

To add a command, define a `Command` in the module of its group and list it in that module's COMMANDS.
These modules import only the standard library at the top, and the rest inside the function that runs the
command: `--help` must be fast, and `up` must start before the project has a virtual environment.
"""
