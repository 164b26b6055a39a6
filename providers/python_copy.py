"""Copies an image's Python into a directory, from where it runs in the database's image."""

from pathlib import Path

#: Where a member and its trial have it. services/galera/entrypoint names it too.
PYTHON_DIRECTORY = "/opt/galera-swarm-python"


def copy_python(image: str, directory: str) -> list[str]:
    """Return the last arguments of the `docker run` that does it."""
    script = (Path(__file__).parent / "backup" / "portable_python.py").read_text()
    return ["--user=0", "--entrypoint=python3", image, "-c", script, directory]
