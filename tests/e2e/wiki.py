"""Clients of MediaWiki's API, which reach https://wiki.test at any of several addresses."""

import http.client
import json
import socket
import ssl
import threading
import time
from collections import Counter, deque
from collections.abc import Sequence
from contextlib import closing, suppress
from itertools import count, pairwise
from pathlib import Path
from typing import Any, Self
from urllib.parse import urlencode

from tests.e2e.stack import await_condition

HOST = "wiki.test"
_CONNECT_SECONDS = 3
#: After this long without an answer, an editor saves again.
EDITOR_SECONDS = 15


class WikiError(Exception):
    """A request failed; the text is the kind of failure."""


class Wiki:
    """The administrator's session. After a failed connection, the next request takes the next address."""

    def __init__(self, addresses: Sequence[str], certificate: Path, password: str) -> None:
        self._addresses, self._password = deque(addresses), password
        self._tls = ssl.create_default_context(cafile=certificate)
        self._cookies: dict[str, str] = {}
        self._token = ""

    def call(self, action: str, seconds: float = 120, **fields: str) -> Any:
        body = urlencode({"action": action, "format": "json", "formatversion": "2", **fields})
        try:
            answer = json.loads(self._post(body, seconds))
        except (OSError, http.client.HTTPException, ValueError) as exc:
            self._addresses.rotate(-1)
            raise WikiError(type(exc).__name__) from exc
        if "error" in answer:
            if answer["error"]["code"] in ("assertuserfailed", "badtoken"):
                self._token = ""
            raise WikiError(answer["error"]["code"])
        return answer[action]

    def _post(self, body: str, seconds: float) -> bytes:
        cookies = "; ".join(f"{name}={value}" for name, value in self._cookies.items())
        headers = {"Content-Type": "application/x-www-form-urlencoded", "Cookie": cookies}
        with closing(http.client.HTTPSConnection(HOST, context=self._tls)) as connection:
            plain = socket.create_connection((self._addresses[0], 443), _CONNECT_SECONDS)
            plain.settimeout(seconds)
            connection.sock = self._tls.wrap_socket(plain, server_hostname=HOST)
            connection.request("POST", "/api.php", body, headers)
            response = connection.getresponse()
            for cookie in response.headers.get_all("Set-Cookie", []):
                name, _, value = cookie.partition(";")[0].partition("=")
                self._cookies[name] = value
                if value == "deleted":
                    del self._cookies[name]
            return response.read()

    def change(self, action: str, seconds: float = 120, **fields: str) -> Any:
        """Return a request that needs a login."""
        if not self._token:
            self._cookies.clear()
            token = self.call("query", seconds, meta="tokens", type="login")["tokens"]["logintoken"]
            self.call("login", seconds, lgname="Admin", lgpassword=self._password, lgtoken=token)
            self._token = self.call("query", seconds, meta="tokens")["tokens"]["csrftoken"]
        return self.call(action, seconds, **fields, **{"assert": "user"}, token=self._token)

    def history(self, title: str) -> dict[int, str]:
        """Return the text of each revision of a page, by its ID; empty if there is no such page.

        A failed request is repeated, since a container may just be starting.
        """
        answers: list[dict[int, str]] = []

        def is_read() -> bool:
            with suppress(WikiError):
                answers.append(self._history(title))
            return bool(answers)

        await_condition(f"an answer about {title}", is_read, 180, every=2)
        return answers[0]

    def _history(self, title: str) -> dict[int, str]:
        found: dict[int, str] = {}
        fields = {"prop": "revisions", "rvprop": "ids|content", "rvslots": "main", "rvlimit": "max"}
        while True:
            start = {"rvstartid": str(list(found)[-1])} if found else {}
            (page,) = self.call("query", titles=title, **fields, **start)["pages"]
            batch = {
                revision["revid"]: revision["slots"]["main"]["content"]
                for revision in page.get("revisions", ())
            }
            if batch.keys() <= found.keys():
                return found
            found |= batch

    def answers(self) -> bool:
        try:
            self._history("Main Page")
        except WikiError:
            return False
        return True


class Editor:
    """Saves a page again and again within a `with` block. saved: the confirmed revisions' texts by ID."""

    def __init__(self, wiki: Wiki, title: str) -> None:
        self._wiki, self.title = wiki, title
        self.saved: list[tuple[int, str]] = []
        self._times: list[float] = []
        self._failures = Counter[str]()
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._edit, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        pauses = sorted(later - earlier for earlier, later in pairwise(self._times)) or [float("nan")]
        print(
            f"{self.title}: {len(self.saved)} edits, usually {pauses[len(pauses) // 2]:.1f} s apart, longest"
            f" pause {pauses[-1]:.1f} s; failed requests: {dict(self._failures)}"
        )

    def await_edits(self, number: int = 5) -> None:
        wanted = len(self.saved) + number
        await_condition(f"{number} more edits", lambda: len(self.saved) >= wanted, 400)

    def lost(self) -> set[tuple[int, str]]:
        return set(self.saved) - self._wiki.history(self.title).items()

    def _edit(self) -> None:
        for number in count():
            if self._stop.wait(1):
                return
            text = f"Edit {number}"
            try:
                answer = self._wiki.change("edit", EDITOR_SECONDS, title=self.title, text=text)
            except WikiError as exc:
                self._failures[str(exc)] += 1
            else:
                self.saved.append((answer["newrevid"], text))
                self._times.append(time.monotonic())
