"""Makes a repository quick to open.

restic tunes its key derivation to half a second of CPU time, and a module runs it hundreds of times. It has
no option for that, so this rewrites the key files ("Keys, Encryption and MAC" in its references).
"""

import hashlib
import json
from base64 import b64decode, b64encode
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305


def cheapen_keys(repository: Path, password: str) -> None:
    """Encrypt the repository's master key again, with the same password and a cheap derivation."""
    for path in list(repository.glob("keys/*")):
        dear = json.loads(path.read_text())
        cheap, data = dear | {"N": 16, "p": 1}, b64decode(dear["data"])
        nonce, old, new = data[:16], _derived(dear, password), _derived(cheap, password)
        sealed = _aes_ctr(new[:32], nonce, _aes_ctr(old[:32], nonce, data[16:-16]))
        tag = Poly1305.generate_tag(new[48:] + _aes_ctr(new[32:48], nonce, bytes(16)), sealed)
        content = json.dumps(cheap | {"data": b64encode(nonce + sealed + tag).decode()}).encode()
        (draft := repository / "key.new").write_bytes(content)
        draft.rename(path.with_name(hashlib.sha256(content).hexdigest()))
        path.unlink()


def _derived(key: dict[str, Any], password: str) -> bytes:
    costs = {"n": key["N"], "r": key["r"], "p": key["p"]}
    return hashlib.scrypt(password.encode(), salt=b64decode(key["salt"]), maxmem=1 << 28, **costs)


def _aes_ctr(key: bytes, nonce: bytes, data: bytes) -> bytes:
    return Cipher(algorithms.AES(key), modes.CTR(nonce)).encryptor().update(data)
