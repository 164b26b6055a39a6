"""Decides which `NAME=value` words on a command line are environment variables that some program reads.

`galera-swarm` and its make targets pass these on, and refuse any other word that is not one of their options.
"""

import re
from difflib import get_close_matches

#: A test compares these with docs/reference/environment.md.
_OURS = (
    *("AUTHORITY", "BACKEND", "DELETE_REPOSITORY", "DELETE_VOLUMES", "NEW_STATE", "PASSWORDS_STORED"),
    *("LEFT_BEHIND", "PROGRAM", "RESTART", "SILENT", "STARTED_IN", "STOCK_IMAGES", "SUPERVISED"),
    *("INCOMPLETE_USERS", "BUILD_PULUMI"),
)
_PROXIES = ("HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "GRPC_PROXY", "NO_PROXY", "NO_GRPC_PROXY")
NAMES = (
    *(f"GALERA_SWARM_{name}" for name in _OURS),
    *("SL_USERNAME", "SL_API_KEY", "PULUMI_ACCESS_TOKEN", "PULUMI_BACKEND_URL"),
    *("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE"),
    *("PATH", "HOME", "USER", "TMPDIR", "TZ", "LANG", "TERM", "COLUMNS", "NO_COLOR", "FORCE_COLOR", "CI"),
    *("SSH_AUTH_SOCK", "SSH_ASKPASS", "SSH_ASKPASS_REQUIRE", "DISPLAY"),
    *("SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"),
    *("GOPROXY", "GOFLAGS", "GOCACHE", "GOMODCACHE", "GOSUMDB", "GOTOOLCHAIN", "GOMAXPROCS", "GODEBUG"),
    *("GITHUB_TOKEN", "PGHOST", "PGPORT", "PGUSER", "PGPASSWORD", "PGPASSFILE", "PGSSLMODE"),
    *_PROXIES,
    *(name.lower() for name in _PROXIES),
)
#: Programs whose variables change with their releases: Pulumi with its backends and secrets providers, the
#: Docker plugin, restic with its backends, and Python.
_PREFIXES = (
    *("PULUMI_", "AWS_", "AZURE_", "ARM_", "GOOGLE_", "VAULT_", "DOCKER_", "TF_LOG", "GRPC_"),
    *("RESTIC_", "RCLONE_", "B2_", "OS_", "ST_", "PYTHON", "PIP_", "XDG_", "LC_"),
)
#: `PULUMI_STACK=prod` and `PULUMI_DRY_RUN=1` look as if they limited a command, but they do not.
_MISLEADING = ("_STACK", "_DRY_RUN", "_DRYRUN", "_PREVIEW", "_PREVIEW_ONLY")
#: Pulumi ignores `PULUMI_TARGET`. It obeys `PULUMI_OPTION_TARGET`, but we would report a complete run.
NARROWING = re.compile(r"PULUMI_(OPTION_)?(TARGET|EXCLUDE)\w*")


def is_read(name: str) -> bool:
    """Return whether a program that a command starts reads this variable."""
    if name in NAMES:
        return True
    if NARROWING.fullmatch(name):
        return False
    is_misspelt = bool(get_close_matches(name, NAMES, cutoff=0.87))
    return name.startswith(_PREFIXES) and not name.endswith(_MISLEADING) and not is_misspelt
