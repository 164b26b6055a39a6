"""Tests of the protocol between members."""
