"""Implements the commands `up`, `preview`, `refresh` and `down`."""
