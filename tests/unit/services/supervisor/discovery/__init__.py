"""Tests of how members find each other."""
