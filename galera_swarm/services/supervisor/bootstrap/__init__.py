"""Creates a cluster's first data. Stored names call that initial bootstrap its "birth"."""
