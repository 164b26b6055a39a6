"""Changes Galera's options on the running server."""

import re
from collections.abc import Callable, Sequence
from contextlib import closing, suppress

from galera_swarm.services.supervisor.sql import Session, SqlError

_NUMBER = re.compile(r"(?:PT)?([0-9.]+)S?")


class Provider:
    """connect: returns a session of an administrator. Each call has its own, so any thread may call.

    options: those with which the server has started.
    """

    def __init__(self, connect: Callable[[], Session], options: str) -> None:
        self._connect, self._options = connect, options

    def at_start(self, name: str) -> str:
        """The later option wins."""
        return str(re.findall(rf"(?:^|;){re.escape(name)}=([^;]*)", self._options)[-1])

    def set(self, *options: tuple[str, str], then: Sequence[str] = ()) -> bool:
        """Set the options in this order, run the statements, and return whether all that succeeded.

        With the plugin wsrep_provider loaded, each option is a variable of its own, and a period is a number.
        """
        plain = [f"SET GLOBAL wsrep_provider_options = '{name}={value}'" for name, value in options]
        for_plugin = [
            f"SET GLOBAL wsrep_provider_{name.replace('.', '_')} = {_literal(value)}"
            for name, value in options
        ]
        with closing(self._connect()) as session:
            for statements in (plain, for_plugin):
                with suppress(SqlError):
                    for statement in (*statements, *then):
                        session.rows(statement)
                    return True
        return False


def _literal(value: str) -> str:
    number = _NUMBER.fullmatch(value)
    return number[1] if number else f"'{value}'"
