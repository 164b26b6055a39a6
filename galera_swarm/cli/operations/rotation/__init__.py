"""Rotates the SSH key and the CA of a running stack."""
