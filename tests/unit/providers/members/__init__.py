"""Tests of the client of a member's interface."""
