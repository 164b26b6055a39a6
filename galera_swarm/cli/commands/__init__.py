"""The command tree of `galera-swarm`. Make targets are shims over it.

To add a command, define a `Command` in the module of its group and list it in that module's COMMANDS.
These modules import the operations inside the function that runs the command, so that `--help` is fast and
needs only click and rich.
"""
