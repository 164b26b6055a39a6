"""A password that is generated once, stored as a secret in the stack's state, and never changed."""

import secrets
import string
from dataclasses import dataclass
from typing import Any, ClassVar

import pulumi
from pulumi.dynamic import CheckFailure, CheckResult, CreateResult

from providers.arguments import ResourceOf, inputs_of
from providers.stateless import StatelessProvider, holds_unknown, whole, without_provider

#: No character that is special in a shell, a URL, SQL or a configuration file.
ALPHABET = string.ascii_letters + string.digits + "-_"
#: Shorter passwords could be guessed.
SHORTEST = 12


@dataclass(frozen=True, kw_only=True)
class RandomPasswordArgs:
    """How the password is generated.

    length: number of characters, at least 12. Both arguments are read only at creation.

    initial: a secret to use instead of a random password, for existing data that already has one.
    """

    length: int = 32
    initial: pulumi.Input[str] | None = None


class RandomPasswordProvider(StatelessProvider):
    """Compares no input, so that nothing can change a password that is in use."""

    INPUTS: ClassVar = inputs_of(RandomPasswordArgs)

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Refuse a length below SHORTEST."""
        length = news.get("length")
        if not holds_unknown(length) and whole(news, "length", 32) < SHORTEST:
            reason = f"a password needs at least {SHORTEST} characters, not {whole(news, 'length', 32)}"
            return CheckResult(without_provider(news), [CheckFailure("length", reason)])
        return CheckResult(without_provider(news), [])

    def create(self, props: dict[str, Any]) -> CreateResult:
        """Generate the password. The resource id is not derived from it."""
        result = props.get("initial") or random_password(whole(props, "length", 32))
        outs = {**without_provider(props), "result": result}
        return CreateResult(secrets.token_hex(8), outs=outs)


class RandomPassword(ResourceOf[RandomPasswordArgs], module="secrets", name="RandomPassword"):
    """One generated password."""

    result: pulumi.Output[str]
    """The password, a secret."""

    PROVIDER = RandomPasswordProvider
    SECRET_OUTPUTS = ("result",)


def random_password(length: int) -> str:
    """Return a cryptographically random string from ALPHABET that starts with a letter or a digit.

    A leading dash would be parsed as an option where the password is an argument.
    """
    first = secrets.choice(string.ascii_letters + string.digits)
    return first + "".join(secrets.choice(ALPHABET) for _ in range(length - 1))
