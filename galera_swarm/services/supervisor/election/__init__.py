"""Decides whether a member without a server joins, bootstraps or waits (docs/explanation/recovery.md).

Begin with `decide.py`. Everything here is a pure function, except for `ballot.py` and `rounds.py`.
To park is to run no server until another member or the operator acts; a wait ends by itself.
"""
