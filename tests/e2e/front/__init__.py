"""Stacks with the client-facing services: load balancers, and a site behind them."""
