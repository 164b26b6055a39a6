"""Pulumi's own copy of a shared stack config."""

from pathlib import Path

import pytest

from galera_swarm.cli.operations.deploy import stack_config
from galera_swarm.workstation.checkout import PROJECT, ROOT
from galera_swarm.workstation.errors import ToolError

SHARED = "# comment\nconfig:\n  galera-swarm:cloud:\n    endpoint: http://127.0.0.1\n"


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(stack_config, "ROOT", tmp_path)
    monkeypatch.setattr(stack_config, "STATE", tmp_path / "state")
    monkeypatch.setattr(stack_config, "DIRECTORY", tmp_path / "state" / "config")
    monkeypatch.setattr(stack_config, "stack_config", lambda stack: tmp_path / f"Pulumi.{stack}.yaml")
    (tmp_path / "Pulumi.yaml").write_text("name: galera-swarm\n")
    (tmp_path / "Pulumi.dev.yaml").write_text(SHARED)
    return tmp_path


def test_the_copy_follows_the_shared_file_and_keeps_its_salt(checkout: Path) -> None:
    copy = stack_config.effective_config("dev")
    assert copy.read_text() == SHARED
    copy.write_text("encryptionsalt: v1:abc\n" + SHARED)
    (checkout / "Pulumi.dev.yaml").write_text(SHARED + "# more\n")
    assert (
        stack_config.effective_config("dev").read_text() == "encryptionsalt: v1:abc\n" + SHARED + "# more\n"
    )
    assert (checkout / "Pulumi.dev.yaml").read_text() == SHARED + "# more\n"
    assert (copy.parent / "Pulumi.yaml").read_text() == "name: galera-swarm\n"


@pytest.mark.parametrize(
    ("before", "shared", "result"),
    [
        ("", "config: {}\n", "config: {}\n"),
        ("encryptionsalt: a\nconfig: {}\n", "config: {x: 1}\n", "encryptionsalt: a\nconfig: {x: 1}\n"),
        ("encryptionsalt: a\n", "encryptionsalt: b\nconfig: {}\n", "encryptionsalt: b\nconfig: {}\n"),
        (
            "secretsprovider: p\nencryptedkey: k",
            "config: {}\n",
            "secretsprovider: p\nencryptedkey: k\nconfig: {}\n",
        ),
        # Above the `---` they would be a separate document, and the only one that Pulumi reads.
        (
            "encryptionsalt: a\n",
            "# x\n\n--- # y\nconfig: {}\n",
            "# x\n\n--- # y\nencryptionsalt: a\nconfig: {}\n",
        ),
    ],
)
def test_encryption_lines(before: str, shared: str, result: str) -> None:
    assert stack_config.with_encryption_of(before, shared) == result


SECRET = "  galera-swarm:cloud:\n    apiKey:\n      secure: AAA\n"


@pytest.mark.parametrize(
    ("is_known", "more", "is_kept"), [(False, "", False), (True, "", True), (False, SECRET, True)]
)
def test_a_salt_left_by_pulumi_new_is_removed(
    checkout: Path, is_known: bool, more: str, is_kept: bool
) -> None:
    shared = checkout / "Pulumi.dev.yaml"
    shared.write_text(f"encryptionsalt: v1:theirs\nconfig:\n  a:b: 1\n{more}")
    if is_known:
        state = checkout / "state" / ".pulumi" / "stacks" / PROJECT / "dev.json"
        state.parent.mkdir(parents=True)
        state.write_text("{}")
    copy = stack_config.effective_config("dev")
    assert copy.read_text() == shared.read_text()
    assert ("theirs" in shared.read_text()) is is_kept


def test_the_salt_of_a_stack_behind_a_login_stays(checkout: Path) -> None:
    text = "encryptionsalt: v1:theirs\nconfig:\n  a:b: 1\n"
    (checkout / "Pulumi.prod.yaml").write_text(text)
    stack_config.effective_config("prod")
    assert (checkout / "Pulumi.prod.yaml").read_text() == text


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_the_copy_is_plain_text_however_the_file_was_saved(checkout: Path, encoding: str) -> None:
    (checkout / "Pulumi.dev.yaml").write_bytes(f"{SHARED}# für\n".replace("\n", "\r\n").encode(encoding))
    (checkout / "state" / "config").mkdir(parents=True)
    (checkout / "state" / "config" / "Pulumi.dev.yaml").write_text("encryptionsalt: v1:abc\n")
    copy = stack_config.effective_config("dev")
    assert copy.read_bytes() == f"encryptionsalt: v1:abc\n{SHARED}# für\n".encode()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_file_is_saved_as_its_owner_saved_it(checkout: Path, encoding: str) -> None:
    (checkout / "Pulumi.dev.yaml").write_bytes("# a\r\n".encode(encoding))
    stack_config.save("dev", "# für\n")
    assert (checkout / "Pulumi.dev.yaml").read_bytes() == "# für\r\n".encode(encoding)


def test_another_encoding_is_reported_with_its_line(checkout: Path) -> None:
    (checkout / "Pulumi.dev.yaml").write_bytes(f"{SHARED}# für\n".encode("latin-1"))
    with pytest.raises(ToolError, match=r"Pulumi\.dev\.yaml is not in UTF-8: line 5 "):
        stack_config.effective_config("dev")


def test_a_stack_without_a_config_is_named(checkout: Path) -> None:
    with pytest.raises(ToolError, match=r"no Pulumi\.prod\.yaml"):
        stack_config.effective_config("prod")


@pytest.mark.parametrize("shared", sorted(ROOT.glob("Pulumi.dev*.yaml")), ids=lambda file: file.name)
def test_the_shared_file_has_no_salt(shared: Path) -> None:
    """Pulumi writes its salt there if run without `tools/run`, and nobody else could then create the
    stack."""
    assert stack_config.with_encryption_of("encryptionsalt: ours\n", shared.read_text()).startswith(
        "encryption"
    )
