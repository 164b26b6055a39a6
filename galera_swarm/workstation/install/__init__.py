"""Installs what a project needs on this machine: Python packages, Pulumi, its plugins and Docker."""
