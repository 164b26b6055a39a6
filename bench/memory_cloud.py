"""The sandbox's API with servers in memory, as a process that prints its endpoint and exits with stdin.

It imports nothing but the API, so that it starts at once.
"""

import sys
import tempfile
from pathlib import Path

from galera_swarm.sandbox.api import serve
from galera_swarm.sandbox.api.memory import MemoryDriver

#: Both the user name and the API key.
LOGIN = "crowd"


def main(servers: int) -> None:
    """Serve an account with this quota of servers."""
    with (
        tempfile.TemporaryDirectory() as place,
        serve(
            host="127.0.0.1",
            port=0,
            database=Path(place) / "cloud.sqlite",
            driver=MemoryDriver(),
            provision_seconds=0,
            username=LOGIN,
            api_key=LOGIN,
            guest_quota=servers,
        ) as server,
    ):
        print(server.url, flush=True)
        sys.stdin.read()


if __name__ == "__main__":
    main(int(sys.argv[1]))
