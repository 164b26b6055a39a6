"""The resident process beside a member's server, for routing, the writer role and the memory guard.

Begin with `__main__.py`. The decisions are pure functions in `health.py`, `rules.py` and `memory_rules.py`.
The member's other work is in the scripts of services/galera, with which it shares the files that
`run_files.py` lists.
"""
