"""What the member's volume holds, and how it is made ready for a join or a bootstrap.

docs/internals/member-rules.md lists the states and the files. Functions that write raise OSError.
"""
