"""SoftLayer's API, as XML-RPC and as REST, over a `NodeDriver`, with its state in SQLite."""

from galera_swarm.sandbox.api.server import Server, serve

__all__ = ["Server", "serve"]
