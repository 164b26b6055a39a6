"""The work behind the operator's commands on a running stack; `commands/` parses their options."""
