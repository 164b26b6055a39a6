"""Unit tests of providers/load_balancer."""
