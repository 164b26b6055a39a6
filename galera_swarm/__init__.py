"""The installed command `galera-swarm`: creates and updates projects, and runs their commands.

It uses only the standard library and runs on Python 3.9 or newer. A project finds a newer Python for itself.
"""
