"""The figures that the memory guard shares with the members' sizing and its checks (settings/memory.py)."""

#: Stack, network, sort, join and read buffers of a busy connection.
CONNECTION_MB = 4


def reserve_mb(memory_mb: int, *, is_container: bool) -> int:
    """Return what must stay free of a machine's memory or a container's limit.

    It is for the programs' code, for the kernel, and for what a session takes until it has ended.
    """
    return (48 if is_container else 128) + min(memory_mb // 32, 1024)
