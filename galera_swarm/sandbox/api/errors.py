"""The errors of the sandbox's SoftLayer API, with SoftLayer's codes. Every refusal is an `ApiError`.

The functions raise, so that a validation rule is just a condition and `refuse(...)`.
"""

from typing import NoReturn


class ApiError(Exception):
    """A refusal as the client sees it: a string code (`SoftLayer_Exception_…`) and one sentence."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code if code.startswith(("SoftLayer_", "-")) else f"SoftLayer_Exception_{code}"
        self.message = message


class AccessError(ApiError):
    """The credentials are missing or wrong."""


def refuse(message: str) -> NoReturn:
    """Raise the general fault, which the cloud uses for most of its errors."""
    code = "Public"
    raise ApiError(code, message)


def refuse_as(code: str, message: str) -> NoReturn:
    """Raise a fault with its own code, which is given without `SoftLayer_Exception_`."""
    raise ApiError(code, message)


def refuse_value(name: str, value: object, rule: str) -> NoReturn:
    """Refuse a value that the cloud does not accept, naming the rule that it breaks."""
    refuse_as("InvalidValue", f"Invalid value provided for '{name}': {value!r}. {rule}")


def refuse_missing(identifier: object) -> NoReturn:
    """Refuse an id that no object of the service has."""
    refuse_as("ObjectNotFound", f"Unable to find object with id of '{identifier}'.")


def or_missing[T](found: T | None, identifier: object) -> T:
    """Return the result of a lookup by id, or refuse the call if it found nothing."""
    return refuse_missing(identifier) if found is None else found


def refuse_unimplemented(what: str) -> NoReturn:
    """Refuse a feature that the sandbox does not implement, whether or not the cloud has it."""
    refuse(unimplemented_message(what))


def unimplemented_message(what: str) -> str:
    """Return the message for such a feature.

    The cloud's own wording would imply that the real API lacks it.
    """
    return f"The sandbox does not implement {what}; see https://sldn.softlayer.com for the real API."
