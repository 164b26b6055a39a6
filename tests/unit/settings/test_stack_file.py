"""A stack's file is read as the engine reads it, whoever has saved it.

What the engine makes of a word was compared with its own loader (sdk/go/common/workspace).
"""

import codecs
from pathlib import Path
from typing import Any

import pytest

from galera_swarm.settings import stack_file
from galera_swarm.stack_yaml import engine_yaml

TEXT = "config:\n  galera-swarm:servers:\n    count: 3\n    notes: für Łódź\n"
SECTIONS = {"servers": {"count": 3, "notes": "für Łódź"}}


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return tmp_path / "Pulumi.test.yaml"


@pytest.mark.parametrize(
    "saved",
    [
        TEXT.encode(),
        TEXT.encode("utf-8-sig"),
        codecs.BOM_UTF16_LE + TEXT.encode("utf-16-le"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace(": ", ":\t").encode(),
        f"%YAML 1.1\n---\n{TEXT}...\n".encode(),
        TEXT.replace("galera-swarm:", "").encode(),
        TEXT.replace("galera-swarm:", "galera-swarm:config:").encode(),
    ],
    ids=["plain", "mark", "UTF-16", "UTF-16 BE", "Windows", "tabs", "document", "no namespace", "old key"],
)
def test_every_encoding_gives_the_same_configuration(file: Path, saved: bytes) -> None:
    file.write_bytes(saved)
    assert stack_file.read(file) == SECTIONS


@pytest.mark.parametrize(
    ("saved", "words"),
    [
        (
            "config:\n  galera-swarm:a: {x: 1}\n  b: {}\n  galera-swarm:a: {y: 1}\n",
            "galera-swarm:a .* lines 2 and 4",
        ),
        (
            "config:\n  galera-swarm:a:\n    x: 1\n    y: 2\n    x: 3\n",
            "x appears twice, in lines 3 and 5",
        ),
        ("config:\n  a: {}\n  galera-swarm:a: {}\n", "a appears twice, as a and as galera-swarm:a"),
        ("config:\n  a: {}\n---\nconfig:\n  b: {}\n", "line 3: .*Pulumi reads no further"),
        ("config:\n  a:\n\tx: 1\n", "line 3: .*indent with spaces"),
        ("config:\n  a:\n    x:\u00a01\n", "line 3: found a no-break space after a colon"),
        ("config:\n  a:\n    x:\u00a01\n    y: 2\n", "line 3: found a no-break space after a colon"),
        ("config:\n  a:\n    x: !secret y\n", "line 3: .*'!secret'"),
        ("config:\n  a:b:c: {}\n", "a:b:c is not a valid key"),
        (TEXT.encode("cp1250"), "not in UTF-8: line 4 "),
        (TEXT.encode("utf-16-le"), "save it as UTF-8"),
        ("a: 1".encode("utf-16-le"), "save it as UTF-8"),
        ("config:\n  a: \x01\n", "control character U.0001"),
    ],
)
def test_what_the_engine_refuses_or_loses_is_reported_with_its_line(
    file: Path, saved: str | bytes, words: str
) -> None:
    file.write_bytes(saved if isinstance(saved, bytes) else saved.encode())
    with pytest.raises(stack_file.StackFileError, match=words) as caught:
        stack_file.read(file)
    assert str(caught.value).count("\n") == 0


WORDS: list[tuple[str, Any]] = [
    *[
        (word, word)
        for word in ("on", "yes", "No", "off", "y", "12:30", "2001-12-14", "1,2", "_1", "0x", "1e")
    ],
    *[(word, word) for word in ("0-1", "1-2-3", "1e400", "-", ".", ".e3", "=")],
    *[("true", True), ("False", False), ("~", None), ("null", None), ('"5"', "5")],
    *[
        ("0x1F", 31),
        ("017", 15),
        ("0o17", 15),
        ("0b11", 3),
        ("1_000", 1000),
        ("08", 8),
        ("+5", 5),
        ("-5", -5),
    ],
    *[("1e3", 1000), ("1.0", 1), ("5.", 5), ("1.50", 1.5), (".5", 0.5), ("-.5", -0.5), ("09.5", 9.5)],
]


@pytest.mark.parametrize(("word", "value"), WORDS, ids=lambda value: str(value))
def test_a_word_is_what_the_engine_takes_it_for(word: str, value: Any) -> None:
    (read,) = engine_yaml.load(f"[{word}]" if "," not in word else f"- {word}")
    assert (read, type(read)) == (value, type(value))


def test_a_merged_key_may_be_overridden(file: Path) -> None:
    file.write_text("x: &x {a: 1, b: 1}\nconfig:\n  one:\n    <<: *x\n    b: 2\n  two: {<<: *x}\n")
    assert stack_file.read(file) == {"one": {"a": 1, "b": 2}, "two": {"a": 1, "b": 1}}


def test_a_section_may_be_text_or_empty(file: Path) -> None:
    file.write_text("config:\n  a: '{\"x\": 1}'\n  b:\n  c: no\n")
    assert stack_file.read(file) == {"a": {"x": 1}, "b": None, "c": "no"}
