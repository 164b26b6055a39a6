"""Grafana's configuration: its data source, dashboards and password.

Written from the documentation and source of Grafana 13.3, and not tested against a real Grafana.
"""

from pathlib import Path

from components.monitoring.config import IDENTITY, PAGE_PORT, PAGE_USER, as_json

PORT = 3000
#: The uid that the image runs as, which must be able to read the files.
OWNER = 472
DATA = "/var/lib/grafana"

_SERVICES = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "monitoring"
_PROVISIONING, _BOARDS = "/etc/grafana/provisioning", "/etc/grafana/dashboards"
#: Files inside the container. The data source is a secret because it holds a password.
START = "/etc/grafana/start.sh"
SOURCE, PROVIDER = f"{_PROVISIONING}/datasources/source.yaml", f"{_PROVISIONING}/dashboards/provider.yaml"
WORD, KEY = "/run/secrets/monitoring_grafana_password", "/run/secrets/monitoring_grafana_key"


def environment(url: str, memory_mb: int) -> dict[str, str]:
    """Return Grafana's environment. Passwords stay in files, referenced by `$__file`. url: for links."""
    offline = {
        "GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES": "false",
        "GF_ANALYTICS_CHECK_FOR_UPDATES": "false",
        "GF_ANALYTICS_REPORTING_ENABLED": "false",
        "GF_NEWS_NEWS_FEED_ENABLED": "false",
        "GF_PLUGINS_PREINSTALL_DISABLED": "true",
    }
    return {
        "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": f"{_BOARDS}/cluster.json",
        "GF_SECURITY_ADMIN_PASSWORD": f"$__file{{{WORD}}}",
        "GF_SECURITY_ADMIN_USER": PAGE_USER,
        "GF_SECURITY_SECRET_KEY": f"$__file{{{KEY}}}",
        "GF_SERVER_CERT_FILE": IDENTITY,
        "GF_SERVER_CERT_KEY": IDENTITY,
        "GF_SERVER_PROTOCOL": "https",
        "GF_SERVER_ROOT_URL": url,
        # For Grafana's main process. The data source plugins get the other half.
        "GOMEMLIMIT": f"{memory_mb // 2}MiB",
        **offline,
    }


def source(prometheus: str, password: str, authority: str) -> str:
    """Return the provisioning file of the data source.

    prometheus: its name on the overlay network. authority: the CA certificate that verifies it.
    """
    datasource = {
        "name": "Prometheus",
        "uid": "galera-swarm",
        "type": "prometheus",
        "access": "proxy",
        "url": f"https://{prometheus}:{PAGE_PORT}",
        "isDefault": True,
        "basicAuth": True,
        "basicAuthUser": PAGE_USER,
        "jsonData": {"timeInterval": "15s", "tlsAuthWithCACert": True},
        # Grafana expands $NAME in any value from the environment.
        "secureJsonData": {"basicAuthPassword": password.replace("$", "$$"), "tlsCACert": authority},
    }
    return as_json({"apiVersion": 1, "prune": True, "datasources": [datasource]})


def provider() -> str:
    """Return the provisioning file that points to the dashboards."""
    dashboard_provider = {
        "name": "galera-swarm",
        "folder": "galera-swarm",
        "type": "file",
        "options": {"path": _BOARDS},
    }
    return as_json({"apiVersion": 1, "providers": [dashboard_provider]})


def dashboards() -> dict[str, str]:
    """Return the container path of each dashboard in services/monitoring/dashboards, by name."""
    return {file.stem: f"{_BOARDS}/{file.name}" for file in sorted((_SERVICES / "dashboards").glob("*.json"))}


def dashboard(name: str) -> str:
    """Return a dashboard's JSON."""
    return (_SERVICES / "dashboards" / f"{name}.json").read_text("utf-8")


def start() -> str:
    """Return the container's entrypoint script."""
    return (_SERVICES / "grafana.sh").read_text("utf-8")
