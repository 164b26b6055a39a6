#!/usr/bin/env python3
"""The sandbox's fake Grafana, which handles settings, provisioning and the password as documented upstream.

Its page lists the provisioned dashboards, and whether the data source answers. It draws nothing.
"""

import base64
import http.client
import json
import os
import re
import signal
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

NOTICE = "This is a fake Grafana, for machines that reach no registry. It draws nothing."
_DATA = Path(os.environ.get("GF_PATHS_DATA", "/var/lib/grafana"))
_PROVISIONING = Path(os.environ.get("GF_PATHS_PROVISIONING", "/etc/grafana/provisioning"))
#: Named like Grafana's database, whose absence marks a first start. Here it holds only the password.
_STORE = _DATA / "grafana.db"
_SHORTEST_PASSWORD = 5


def setting(name: str, default: str = "") -> str:
    """Return a setting from the environment, with `$__file{…}` replaced by that file's content."""
    return re.sub(
        r"\$__file\{([^}]+)\}", lambda file: Path(file[1]).read_text().strip(), os.environ.get(name, default)
    )


def provisioned(kind: str, key: str) -> list[dict[str, Any]]:
    """Return the entries under `key` of all provisioning files of a kind. Our YAML files contain JSON."""
    found: list[dict[str, Any]] = []
    for file in sorted((_PROVISIONING / kind).glob("*.yaml")):
        found += json.loads(file.read_text())[key]
    return found


def expanded(value: str) -> str:
    """Expand a provisioning value: `$NAME` is an environment variable, and `$$` a dollar."""
    return "$".join(os.path.expandvars(part) for part in value.split("$$"))


def dashboards() -> list[str]:
    """Return the titles of the provisioned dashboards."""
    folders = [Path(one["options"]["path"]) for one in provisioned("dashboards", "providers")]
    files = [file for folder in folders for file in sorted(folder.glob("*.json"))]
    return [json.loads(file.read_text())["title"] for file in files]


def answer_of(source: dict[str, Any]) -> str:
    """Query a data source with its provisioned credentials, and describe the result."""
    login = f"{source['basicAuthUser']}:{expanded(source['secureJsonData']['basicAuthPassword'])}"
    headers = {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"}
    authority = source["secureJsonData"]["tlsCACert"] if source["jsonData"].get("tlsAuthWithCACert") else None
    scheme, _, address = expanded(source["url"]).partition("://")
    asked = (
        http.client.HTTPSConnection(address, timeout=5, context=ssl.create_default_context(cadata=authority))
        if scheme == "https"
        else http.client.HTTPConnection(address, timeout=5)
    )
    try:
        asked.request("GET", "/api/v1/query?query=up", headers=headers)
        answer = asked.getresponse()
        if answer.status != 200:
            return f"refuses: {answer.status}"
        return f"answers with {len(json.load(answer)['data']['result'])} series"
    except OSError as fault:
        return f"does not answer: {fault}"
    finally:
        asked.close()


class Page(BaseHTTPRequestHandler):
    """Serves `/api/health` without a login, and everything else with the password."""

    def do_GET(self) -> None:
        """Answer the health check, or list the data sources and dashboards."""
        login = f"{setting('GF_SECURITY_ADMIN_USER', 'admin')}:{_STORE.read_text()}"
        given = self.headers.get("Authorization", "")
        if self.path == "/api/health":
            self._reply(200, '{"database": "ok"}')
        elif given != f"Basic {base64.b64encode(login.encode()).decode()}":
            self._reply(401, "Unauthorized")
        else:
            sources = [f"{one['name']} {answer_of(one)}" for one in provisioned("datasources", "datasources")]
            self._reply(200, "\n".join([NOTICE, *sources, *dashboards(), ""]))

    def _reply(self, status: int, text: str) -> None:
        self.send_response(status)
        if status == 401:
            self.send_header("WWW-Authenticate", 'Basic realm="Grafana"')
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.end_headers()
        self.wfile.write(text.encode())


def reset_password() -> int:
    """`grafana cli admin reset-admin-password --password-from-stdin`."""
    password = sys.stdin.readline().rstrip("\n")
    if len(password) < _SHORTEST_PASSWORD:
        sys.stderr.write("new password is too short\n")
        return 1
    _STORE.write_text(password)
    return 0


def main(words: list[str]) -> int:
    """Run `server` or `cli … reset-admin-password`, the two commands that a stack uses."""
    if words[:1] == ["server"]:
        if not _STORE.exists():
            _STORE.write_text(setting("GF_SECURITY_ADMIN_PASSWORD", "admin"))
        print(NOTICE)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # the first process of a container ignores it
        server = ThreadingHTTPServer(("", 3000), Page)
        if setting("GF_SERVER_PROTOCOL") == "https":
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(setting("GF_SERVER_CERT_FILE"), setting("GF_SERVER_CERT_KEY"))
            server.socket = context.wrap_socket(
                server.socket, server_side=True, do_handshake_on_connect=False
            )
        server.serve_forever()
    if words[:1] == ["cli"] and words[-2:] == ["reset-admin-password", "--password-from-stdin"]:
        return reset_password()
    sys.stderr.write(f"the fake Grafana does not know: {' '.join(words)}\n")
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
