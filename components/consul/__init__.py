"""Consul: an agent on every server, and one DNS name for the database's members."""

from components.consul.component import Consul, declare_consul, named_in_certificates

__all__ = ["Consul", "declare_consul", "named_in_certificates"]
