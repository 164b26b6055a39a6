"""Ends state transfers and joins that cannot finish. One is never cancelled for being slow.

The rules have the numbers of "Failed transfers" in docs/internals/member-rules.md.
"""
