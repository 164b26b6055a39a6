"""An object of the sandbox's SoftLayer API is a dictionary of its properties.

A property that leads to other objects (a relation) may be a function, which is called only if a client asks.
"""

from collections.abc import Mapping
from typing import Any

type_key = "__type__"
"""Holds the type of an object where a relation may hold several (search results); never sent."""

Object = Mapping[str, Any]


def read(owner: Object, name: str) -> Any:
    """Return the value of a property; None when the object does not have it.

    A lazy relation is evaluated here.
    """
    value = owner.get(name)
    return value() if callable(value) else value
