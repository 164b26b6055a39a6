"""Queries to a stack's Prometheus, and whether the dashboards would show anything."""

import base64
import html
import json
import re
import urllib.parse
import urllib.request
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from components.monitoring.config import OVERVIEW, PAGE_USER
from tests import https
from tests.e2e.cloud import ROOT

DASHBOARDS = ROOT / "galera_swarm" / "services" / "monitoring" / "dashboards"


@dataclass(frozen=True, kw_only=True)
class Figures:
    """Prometheus' API and pages. Raises HTTPError where it refuses."""

    url: str
    password: str
    authority: str | None = None

    @classmethod
    def of_stack(cls, outputs: Mapping[str, Any], page: str = "url") -> Figures:
        """Return the client of a stack. One of an earlier release has no TLS, and no output `authority`."""
        url = outputs["monitoring"][page]
        return cls(url=url, password=outputs["monitoringPassword"], authority=outputs.get("authority"))

    def read(self, path: str, **parameters: str) -> str:
        """Return the text at any path."""
        login = base64.b64encode(f"{PAGE_USER}:{self.password}".encode()).decode()
        address = f"{self.url}/{path}?{urllib.parse.urlencode(parameters)}"
        asked = urllib.request.Request(address, headers={"Authorization": f"Basic {login}"})
        with https.opener(self.authority).open(asked, timeout=20) as answer:
            return str(answer.read().decode())

    def ask(self, path: str, **parameters: str) -> Any:
        return json.loads(self.read(f"api/v1/{path}", **parameters))["data"]

    def page(self, **shown: str) -> str:
        """Return the text of a page of the stack, without markup. shown: `show`, `name` and `for`."""
        _, _, body = self.read(OVERVIEW, **shown).partition("<body>")
        return " ".join(html.unescape(re.sub("<[^>]*>", " ", body)).split())

    def of(self, query: str) -> dict[str, float]:
        """Return the answer to a query, by instance."""
        found = self.ask("query", query=query)["result"]
        return {sample["metric"].get("instance", ""): float(sample["value"][1]) for sample in found}

    def unanswered(self, *absent: str, **chosen: str) -> set[str]:
        """Return the dashboards' queries without a result. chosen: the `member` and the `server` to show.

        absent: words in queries that cannot have a result in this stack.
        """
        asked = [query for query in queries(**chosen) if not any(word in query for word in absent)]
        return {query for query in asked if not self.ask("query", query=query)["result"]}


def queries(**chosen: str) -> Iterator[str]:
    """Yield the queries of all panels of all dashboards."""
    for board in sorted(DASHBOARDS.glob("*.json")):
        for panel in json.loads(board.read_text())["panels"]:
            for target in panel["targets"]:
                query = str(target["expr"])
                for name, value in chosen.items():
                    query = query.replace(f"${name}", value)
                yield query
