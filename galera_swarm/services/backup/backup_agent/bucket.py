"""Clears an interrupted `restic init` from an S3 bucket, so that repository.py can repeat it.

Such a run leaves only a key file, which restic can neither use nor remove.
"""

import hmac
import re
import ssl
import time
from contextlib import closing
from hashlib import sha256
from http.client import HTTPConnection, HTTPSConnection
from urllib.parse import quote, urlsplit

from .config import Config
from .errors import BackupError
from .system import text_of


def clear_unfinished(config: Config) -> bool:
    """Removes the repository's key if it is the only object there. Returns whether it did."""
    if not (place := re.fullmatch(r"s3:(\w+://[^/]+)(/[^/]+)/?(.*)", text_of(config.secret("repository")))):
        return False
    bucket, prefix = place[1] + place[2], place[3] and f"{place[3]}/"
    listed = _request(config, "GET", f"{bucket}?list-type=2&prefix={quote(prefix, safe='')}")
    key = re.search(r"keys/[0-9a-f]{64}(?=</Key>)", listed)
    if not key or len(re.findall(r"[^/]</Key>", listed)) > 1 or "<IsTruncated>true" in listed:
        return False
    _request(config, "DELETE", f"{bucket}/{quote(prefix)}{key[0]}")
    return True


def _request(config: Config, method: str, address: str, region: str = "") -> str:
    """Send a request with AWS Signature Version 4, and repeat it once if the answer names a region."""
    url, at, empty = urlsplit(address), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), sha256().hexdigest()
    access, secret = re.findall(r" = (.*)", config.secret("s3").read_text())
    headers = {"host": url.netloc, "x-amz-content-sha256": empty, "x-amz-date": at}
    names, scope = ";".join(headers), f"{at[:8]}/{region or config.s3_region or 'us-east-1'}/s3/aws4_request"
    request = "\n".join([method, url.path, url.query, *map(":".join, headers.items()), "", names, empty])
    key, scheme = f"AWS4{secret}".encode(), "AWS4-HMAC-SHA256"
    for part in (*scope.split("/"), f"{scheme}\n{at}\n{scope}\n{sha256(request.encode()).hexdigest()}"):
        key = hmac.digest(key, part.encode(), "sha256")
    signed = f"{scheme} Credential={access}/{scope}, SignedHeaders={names}, Signature={key.hex()}"
    trust = ssl.create_default_context(cadata=text_of(config.secret("repository_authority")) or None)
    secure = HTTPSConnection(url.netloc, timeout=20, context=trust)
    with closing(HTTPConnection(url.netloc, timeout=20) if url.scheme == "http" else secure) as link:
        link.request(method, f"{url.path}?{url.query}".rstrip("?"), None, headers | {"authorization": signed})
        text = (answer := link.getresponse()).read().decode(errors="replace")
    if answer.status < 300:
        return text
    if not region and (named := re.search(r"<Region>([\w-]+)<", text)):
        return _request(config, method, address, named[1])
    message = f"the backup repository has files but no `config`, and {method} failed with {answer.status}"
    raise BackupError(message)
