"""Consul: its agents and their configuration."""
