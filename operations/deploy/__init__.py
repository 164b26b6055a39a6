"""Runs Pulumi on a stack: its configuration, progress, previews, and recovery from a killed run.

Only the standard library may be used here, since `up` starts before the packages are installed.
"""
