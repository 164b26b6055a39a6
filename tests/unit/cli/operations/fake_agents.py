"""A fake session that returns scripted answers of backup agents."""

from collections.abc import Sequence

from providers.ssh import Completed, Session

#: An agent's answer to `plan`.
PLANNED = "full bbbb2222 1798000000 1-1-72\nlog cccc3333\nuntil 1798000600 1-1-90\n"


class FakeSession(Session):
    def __init__(self, answers: Sequence[Completed | Exception]) -> None:
        self.answers = list(answers)

    def run(
        self, command: str, *, stdin: str | None = None, timeout_seconds: float, close_stdin: bool = True
    ) -> Completed:
        answer = self.answers.pop(0)
        if isinstance(answer, Exception):
            raise answer
        return answer


def answer_with(text: str, status: int = 0) -> Completed:
    return Completed(exit_status=status, stdout=text, stderr="")
