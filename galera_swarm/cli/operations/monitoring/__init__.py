"""Commands around alerts and query statistics."""
