"""The files added to the official WordPress image: scripts, site settings and secrets."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pulumi

from components.swarm_file import SwarmFile, SwarmFileArgs
from galera_swarm.settings.model.wordpress import Uploads, WordPress
from providers.secrets import RandomPassword, RandomPasswordArgs

#: The scripts' directory and the document root inside the container.
INSIDE, WEB_ROOT = "/opt/galera-swarm", "/var/www/html"
#: Settings of PHP that are read before the image's own, and after them.
PHP_DEFAULTS, PHP_SETTINGS = f"{INSIDE}/php-defaults", f"{INSIDE}/php"
#: Must-use plugins, which run without being activated.
_MUST_USE = f"{WEB_ROOT}/wp-content/mu-plugins"
#: Uid and gid of the web server in the image.
_WWW_DATA = 33
_SCRIPTS = Path(__file__).resolve().parents[2] / "galera_swarm" / "services" / "wordpress"
#: The files from that directory that every replica gets, each with its path in the container and its mode.
REPLICA_FILES = (
    ("start", f"{INSIDE}/start", 0o555),
    ("health", f"{INSIDE}/health", 0o555),
    ("install.php", f"{INSIDE}/install.php", 0o444),
    ("preflight.php", f"{INSIDE}/preflight.php", 0o444),
    ("database.php", f"{INSIDE}/database.php", 0o444),
    ("uploads.ini", f"{PHP_DEFAULTS}/uploads.ini", 0o444),
    ("wp-config.php", f"{WEB_ROOT}/wp-config.php", 0o444),
    ("health.php", f"{WEB_ROOT}/galera-swarm-health.php", 0o444),
    ("htaccess", f"{WEB_ROOT}/.htaccess", 0o444),
)
#: The empty entry stands for the image's own directory. PHP skips a directory that does not exist.
ENVIRONMENT = {"PHP_INI_SCAN_DIR": f"{PHP_DEFAULTS}::{PHP_SETTINGS}"}


@dataclass(frozen=True, kw_only=True)
class DatabaseTrust:
    """TLS to the database. authority: the CA certificate if it verifies; None for the public CAs."""

    verifies: bool
    authority: pulumi.Input[str] | None = None


class SiteFiles:
    """The files of one site, as children of its component."""

    def __init__(self, name: str, site: WordPress, *, parent: pulumi.Resource) -> None:
        self._name, self._site = name, site
        self._child = pulumi.ResourceOptions(parent=parent)

    def password(self, role: str) -> pulumi.Output[str]:
        """Return a generated secret."""
        return RandomPassword(f"{self._name}-{role}", RandomPasswordArgs(), self._child).result

    def every_replica(
        self,
        *,
        database_host: str,
        database_password: pulumi.Input[str],
        addresses: pulumi.Input[Sequence[str]],
        files_server: str,
        trust: DatabaseTrust | None = None,
    ) -> list[SwarmFile]:
        """Return the files that every replica gets.

        database_host: host and port. addresses: those that the site answers to if it has no `url`.
        files_server: the server with the uploads volume, if any. trust: set if the site uses TLS.
        """
        site, salt = self._site, self.password("file-salt")
        facts: dict[str, Any] = {
            "database": site.database,
            "user": site.database,
            "host": database_host,
            "tablePrefix": site.table_prefix,
            "url": site.url or "",
            "reachesOut": site.reaches_out,
            "uploads": files_server if site.uploads.kind == "volume" else "",
            **({"verifiesDatabase": trust.verifies} if trust else {}),
        }
        secrets = [
            self._secret("database-password", database_password, salt),
            self._secret("salt", self.password("salt"), salt),
        ]
        if site.extra_config:
            # The tag shares the first line, so that PHP's line numbers are the user's.
            code = pulumi.Output.secret(f"<?php {site.extra_config}")
            secrets.append(self._secret("extra-config", code, salt))
        if site.uploads.kind == "s3":
            facts["s3"] = _bucket(site.uploads)
            secrets.append(self._secret("s3-secret-key", _secret_key(site.uploads), salt))
        content = pulumi.Output.from_input(addresses).apply(
            lambda known: json.dumps({**facts, "addresses": list(known)}, indent=1, sort_keys=True)
        )
        facts_path = f"{INSIDE}/site.json"
        return [
            SwarmFile(
                f"{self._name}-site-json", SwarmFileArgs(path=facts_path, content=content), self._child
            ),
            *(self._file(source, path, mode) for source, path, mode in REPLICA_FILES),
            *(self._trusting(trust.authority) if trust and trust.authority else []),
            *secrets,
        ]

    def _trusting(self, authority: pulumi.Input[str]) -> list[SwarmFile]:
        """Trust the database's CA. PHP's setting is global, so trust.ini names the image's CAs too."""
        path = f"{INSIDE}/database-authority.pem"
        given = SwarmFileArgs(path=path, content=authority)
        return [
            SwarmFile(f"{self._name}-database-authority", given, self._child),
            self._file("trust.ini", f"{PHP_SETTINGS}/trust.ini"),
        ]

    def must_use(self, source: str) -> SwarmFile:
        """Return one of our must-use plugins, for the replicas or sites that need it."""
        return self._file(source, f"{_MUST_USE}/{source}")

    def _file(self, source: str, path: str, mode: int = 0o444) -> SwarmFile:
        name = f"{self._name}-{source.replace('.', '-')}"
        content = (_SCRIPTS / source).read_text("utf-8")
        return SwarmFile(name, SwarmFileArgs(path=path, content=content, mode=mode), self._child)

    def _secret(self, role: str, content: pulumi.Input[str], salt: pulumi.Output[str]) -> SwarmFile:
        path = f"/run/secrets/wordpress_{role.replace('-', '_')}"
        args = SwarmFileArgs(path=path, content=content, mode=0o400, salt=salt, owner=_WWW_DATA)
        return SwarmFile(f"{self._name}-{role}", args, self._child)


def _bucket(uploads: Uploads) -> dict[str, str]:
    """Return the S3 settings for wp-config.php and the plugin, without the secret key."""
    return {
        "bucket": uploads.s3_bucket,
        "region": uploads.s3_region,
        "endpoint": uploads.s3_endpoint or "",
        "accessKey": uploads.s3_access_key,
        "publicUrl": uploads.public_url,
        "acl": uploads.s3_acl,
    }


def _secret_key(uploads: Uploads) -> pulumi.Output[str]:
    key = uploads.s3_secret_key
    return pulumi.Output.secret("" if key is None else key.get_secret_value())
