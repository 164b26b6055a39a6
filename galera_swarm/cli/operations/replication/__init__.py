"""Commands for a cluster that replicates from another server."""
