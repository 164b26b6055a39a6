"""Polls the server, for the health checks and for the detection of stalls."""
