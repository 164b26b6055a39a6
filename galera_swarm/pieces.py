"""Loads the dynamic providers in states that programs wrote with `from galera_swarm import …` up to 0.7.0."""

import importlib
from typing import Any


def provider(module: str, name: str) -> Any:
    """Create a dynamic provider when it is unpickled. States record this function's name, so it must stay."""
    return getattr(importlib.import_module(module), name)()
