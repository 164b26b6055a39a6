"""Code that the agents share, and that every agent's bundle carries.

Only `session` needs a library, PyMySQL.
"""
