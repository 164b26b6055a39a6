"""A real S3 server, SeaweedFS, on the members' network."""

import json
import shutil
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.e2e.cloud import sandbox
from tests.e2e.galera_service.members import Members, address_of, docker, eventually

VERSION = "4.18"
IMAGE = f"chrislusf/seaweedfs:{VERSION}"
KEYS = ("an-access-key", "a-secret-key")
CREDENTIALS = "[default]\naws_access_key_id = {}\naws_secret_access_key = {}\n".format(*KEYS)
READ_ONLY_CREDENTIALS = CREDENTIALS.replace("-key", "-key-to-read")


@dataclass(frozen=True)
class Storage:
    """A running S3 server.

    url: the S3 endpoint. files: the same objects through SeaweedFS' own API, which needs no key.
    """

    url: str
    files: str

    def objects(self, path: str) -> Iterator[tuple[str, int]]:
        """Yield the path and size of each below, such as `/buckets/shop/a`."""
        asked = urllib.request.Request(
            f"{self.files}{path}/?limit=10000", headers={"Accept": "application/json"}
        )
        with urllib.request.urlopen(asked, timeout=10) as answer:
            entries = json.load(answer)["Entries"] or []
        for entry in entries:
            if entry["FileSize"] or entry.get("chunks"):
                yield entry["FullPath"], entry["FileSize"]
            else:
                yield from self.objects(entry["FullPath"])

    def read(self, path: str) -> bytes:
        with urllib.request.urlopen(f"{self.files}{path}", timeout=30) as answer:
            return bytes(answer.read())

    def write(self, path: str, content: bytes) -> None:
        asked = urllib.request.Request(f"{self.files}{path}", data=content, method="PUT")
        asked.add_header("Content-Type", "application/octet-stream")
        urllib.request.urlopen(asked, timeout=30).close()


@contextmanager
def s3_storage(members: Members) -> Iterator[Storage]:
    """Run an S3 server with the bucket `shop`, an account for it, and a read-only account."""
    place, name = members.scratch / "s3", f"{members.prefix}-s3"
    place.mkdir()
    account = {
        "name": "shop",
        "credentials": [dict(zip(("accessKey", "secretKey"), KEYS, strict=True))],
        "actions": ["Admin", "Read", "Write", "List", "Tagging"],
    }
    reader = {
        "name": "reader",
        "credentials": [
            {name: f"{key}-to-read" for name, key in zip(("accessKey", "secretKey"), KEYS, strict=True)}
        ],
        "actions": ["Read", "List"],
    }
    (place / "accounts.json").write_text(json.dumps({"identities": [account, reader]}))
    docker(
        *("run", "--detach", "--name", name, "--network", members.prefix, f"--volume={place}:/s3"),
        *_program(place, members.image),
        *("server", "-dir=/s3", f"-ip={name}", "-ip.bind=0.0.0.0", "-volume.max=100"),
        *("-master.volumeSizeLimitMB=1000", "-s3", "-s3.port=9000", "-s3.config=/s3/accounts.json"),
    )
    address = address_of(name, members.prefix)
    storage = Storage(url=f"http://{name}:9000", files=f"http://{address}:8888")
    try:
        for url in (f"http://{address}:9000", storage.files):
            eventually(f"{url} answers", lambda url=url: _answers(url), 60)  # type: ignore[misc]
        storage.write("/buckets/shop/begun", b"x")  # which makes the bucket
        yield storage
    finally:
        docker("rm", "-f", "-v", name)


def _answers(url: str) -> bool:
    try:
        urllib.request.urlopen(url, timeout=3).close()
    except urllib.error.HTTPError as exc:
        return exc.code < 500
    except OSError:
        return False
    return True


def _program(place: Path, image: str) -> list[str]:
    """Return the official image, or without a registry, conda-forge's build of its one binary."""
    if sandbox("images", IMAGE).returncode == 0:
        return ["--entrypoint=weed", IMAGE]
    conda = shutil.which("micromamba")
    assert conda, f"no registry gives {IMAGE}, and there is no micromamba that could bring the program"
    made = [
        conda,
        "create",
        "-y",
        "-q",
        f"--prefix={place}/conda",
        "-c",
        "conda-forge",
        f"seaweedfs={VERSION}",
    ]
    subprocess.run(made, check=True, timeout=300, capture_output=True)
    return ["--entrypoint=/s3/conda/bin/weed", image]
