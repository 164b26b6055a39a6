"""Tests of the member's interface for commands and for its server."""
