"""The agent beside each member of a cluster that replicates from another server (`database.replicateFrom`).

It runs in a Python image with PyMySQL and nothing else of the program.
"""
