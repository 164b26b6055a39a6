"""Tests of the steps around a server's start and end."""
