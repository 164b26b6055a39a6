"""The tools' error class: a sentence about what is wrong, and the command that fixes it."""


class ToolError(Exception):
    """Setup or a Pulumi run cannot continue. `remedy` is a command line that helps, if there is one."""

    def __init__(self, problem: str, remedy: str | None = None) -> None:
        super().__init__(problem if remedy is None else f"{problem}\n  to fix it:  {remedy}")
        self.problem = problem
        self.remedy = remedy


def of_another_user(error: PermissionError) -> ToolError:
    """The error for a secret or a state that this user may not read, as after `sudo make up`."""
    message = (
        f"{error.filename} belongs to another user, who created the stacks here; run this as that user (with"
        " sudo, if it is root)"
    )
    return ToolError(message)
