"""The member's interface for commands and for its own server (docs/internals/member-files.md)."""
