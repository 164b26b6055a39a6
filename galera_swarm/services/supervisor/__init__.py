"""The resident process beside a member's server: routing, the writer role, events, the memory guard and more.

Begin with `__main__.py`. The decisions are pure functions in `health.py`, `rules.py` and `*_rules.py`.
The member's other work is in the scripts of services/galera, with which it shares the files that
`run_files.py` lists.
"""
