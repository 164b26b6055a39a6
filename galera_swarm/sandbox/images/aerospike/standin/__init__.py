"""A fake Aerospike server: real cluster membership and the info protocol, but no records."""
