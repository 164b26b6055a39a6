"""Names a clash between the modules of a user and our `components`, `providers` and `settings`."""

import importlib.util
import warnings
from pathlib import Path

#: Each package, and a file by which ours is recognised.
_OURS = {"components": "swarm_service.py", "providers": "stateless.py"}


def check() -> None:
    """Raise ImportError if a module of the user's hides one of ours, and warn if ours hides the user's."""
    for name, file in _OURS.items():
        spec = importlib.util.find_spec(name)
        if not (spec and spec.origin and Path(spec.origin).with_name(file).exists()):
            message = f"this program has a module {name} of its own, which hides galera-swarm's; rename yours"
            raise ImportError(message, name=name)
    for name in (*_OURS, "settings"):
        # Python prefers any module to a directory without `__init__.py`, whatever the path's order.
        if any(Path(name).glob("*.py")) and not Path(name, "__init__.py").exists():
            message = f"galera-swarm's module {name} hides your directory {name}; rename yours"
            warnings.warn(message, stacklevel=1)
