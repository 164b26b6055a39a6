"""Shells and logs on the servers of a running stack, through the OpenSSH client."""
