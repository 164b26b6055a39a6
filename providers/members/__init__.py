"""The client of a member's interface, for providers and commands (docs/internals/member-files.md)."""
