"""Connects the supervisor's parts, and starts their threads. It makes no decisions."""
