"""A container's CPU time and memory, from its control group's files."""

from pathlib import Path

#: A file's path in the container under cgroup v1, and under v2.
Names = tuple[str, str]
CPU: Names = ("/sys/fs/cgroup/cpuacct/cpuacct.usage", "/sys/fs/cgroup/cpu.stat")
MEMORY: Names = ("/sys/fs/cgroup/memory/memory.stat", "/sys/fs/cgroup/memory.stat")


def read_command(names: Names) -> str:
    """Return the shell command that prints the file inside the container."""
    return "cat {} 2>/dev/null || cat {}".format(*names)


def read_below(root: Path, names: Names) -> str:
    """Return the file from outside the container, whose root directory is given."""
    return next(filter(Path.exists, (Path(f"{root}{name}") for name in names))).read_text()


def processor_seconds(text: str) -> float:
    """Return the seconds in the file CPU."""
    words = text.split()
    return int(words[0]) / 1e9 if len(words) == 1 else int(words[words.index("usage_usec") + 1]) / 1e6


def anonymous_bytes(text: str) -> int:
    """Return the memory in the file MEMORY, without the page cache."""
    facts = dict(line.split(" ", 1) for line in text.splitlines())
    return int(facts.get("total_rss") or facts["anon"])
