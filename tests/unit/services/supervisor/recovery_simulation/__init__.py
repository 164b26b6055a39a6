"""Runs three or five supervisors through seeded histories of crashes, delays and partitions.

Begin with `scenario.py`. `supervisor.py` wires the real code to the fakes, and `fake_galera.py` checks the
guarantees. The operator does nothing in these histories, and all data that a volume holds is intact.
"""
