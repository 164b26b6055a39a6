"""An Aerospike cluster: its nodes and their discovery agent."""

from components.aerospike.component import declare_aerospike, kept_copies

__all__ = ["declare_aerospike", "kept_copies"]
