"""The work behind the operator's commands on a stack; `commands/` parses their options."""
