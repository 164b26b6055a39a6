"""Takes a member from its container's start to a running server, and back. Begin with `loop.py`."""
