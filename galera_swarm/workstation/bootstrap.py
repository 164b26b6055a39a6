"""Gets the scripts in `tools/` into `.venv`, and creates it first if necessary.

This module and what it imports have only the standard library. Everything after it may import any package.
"""

import os
import re
import sys
from collections.abc import Sequence
from importlib.util import find_spec

from galera_swarm.workstation.errors import explained
from galera_swarm.workstation.install.python_packages import enter, enter_or_report, install_and_enter
from galera_swarm.workstation.proxies import proxy_variables

#: The commands that also update the Python packages. The others must work without PyPI.
UPDATING = frozenset({"up", "preview", "refresh", "sandbox", "setup"})
_FOR_PIP = re.compile(r"(PIP_\w+|SSL_CERT_\w+|\w+_PROXY|\w+_CA_BUNDLE)=", re.IGNORECASE)


def for_a_tool() -> None:
    """Continue in `.venv`. Without one, a Python of the user's that has the packages will do."""
    enter()
    if not find_spec("pulumi"):
        _install_and_enter(update=False)


def for_a_command(words: Sequence[str]) -> None:
    """Continue in a Python that can read this command line.

    For help and completion, the installed command lends its libraries, so that nothing has to be installed.
    """
    if lent := os.environ.pop("_GALERA_SWARM_LIBRARIES", ""):
        sys.path.append(lent)
    if find_spec("click") and find_spec("rich"):
        return
    pairs = zip(["", *words], words, strict=False)
    name = next((word for before, word in pairs if before not in ("-s", "--stack") and word[:1] != "-"), "")
    if name == "setup" and "--check" in words:
        enter_or_report()
    if name in UPDATING - {"sandbox"}:  # pip needs words such as https_proxy=… now
        os.environ.update(word.partition("=")[::2] for word in words if _FOR_PIP.match(word))
    _install_and_enter(update=name in UPDATING)


def _install_and_enter(*, update: bool) -> None:
    os.environ.update(proxy_variables(os.environ))
    try:
        install_and_enter(update=update)
    except KeyboardInterrupt:
        print("\ngalera-swarm: interrupted; run it again to continue", file=sys.stderr)
        sys.exit(130)
    except Exception as error:  # noqa: BLE001 - no command ends in a traceback
        sys.exit(f"galera-swarm: {explained(error)}")
