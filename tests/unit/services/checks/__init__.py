"""The agent of `cluster-checks`."""
