"""The resident process beside a member's server. It routes clients, and keeps the writer role.

Begin with `__main__.py`. The decisions are pure functions in `health.py` and `rules.py`. The member's other
work is in the scripts of services/galera, with which it shares the files that `run_files.py` lists.
"""
