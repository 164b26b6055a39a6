"""The inputs of a resource follow from its arguments."""

from dataclasses import dataclass

import pytest

from providers.arguments import all_but, inputs_of


@dataclass(frozen=True, kw_only=True)
class Args:
    server: str
    timeout_seconds: int = 5


def test_every_argument_is_an_input_and_counts_unless_it_is_left_out() -> None:
    assert inputs_of(Args) == ("server", "timeout_seconds")
    assert all_but(inputs_of(Args), "timeout_seconds") == ("server",)


def test_an_unknown_name_cannot_be_left_out() -> None:
    with pytest.raises(ValueError, match="timeout cannot be left out of server, timeout_seconds"):
        all_but(inputs_of(Args), "timeout")
