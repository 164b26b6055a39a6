"""The compression of a backup, with a fake zstd that marks where each frame, and each process, begins."""

import struct
import subprocess
import tempfile
from unittest import mock

from hypothesis import given, settings
from hypothesis import strategies as st

from galera_swarm.services.backup.backup_agent import frames

MARK, PROCESS = b"<frame>", b"<process>"


def chunk(size: int) -> bytes:
    """Return a piece of a file, or for size 0 its end."""
    head = b"XBSTCK01\0" + (b"P" if size else b"E") + struct.pack("<I", 5) + b"t.ibd"
    return head + (struct.pack("<QQI", size, 0, 0) + bytes(size) if size else b"")


def compressed(stream: bytes) -> bytes:
    script = f"printf '{PROCESS.decode()}'; for file; do printf '{MARK.decode()}'; cat $file; done"
    fake = ("sh", "-c", script, "sh")
    with (
        tempfile.TemporaryFile() as given_,
        tempfile.TemporaryFile() as sink,
        mock.patch.object(frames, "_COMPRESS", fake),
    ):
        given_.write(stream)
        given_.seek(0)
        with subprocess.Popen(["cat"], stdin=given_, stdout=subprocess.PIPE) as source:
            assert source.stdout
            compressor = frames.Compressor(source.stdout, sink, sink)
            compressor.run()
        assert (compressor.status, compressor.size) == (0, len(stream))
        sink.seek(0)
        return sink.read()


def test_each_large_chunk_begins_a_frame_but_not_a_process() -> None:
    small, large = chunk(500) + chunk(0), chunk(1 << 20)
    found = compressed((small + large) * 12)
    assert found.count(PROCESS) == 2
    assert list(filter(None, found.replace(PROCESS, b"").split(MARK))) == [
        small,
        *[large + small] * 11,
        large,
    ]


@settings(max_examples=25)
@given(
    st.lists(st.sampled_from([0, 9, 1 << 20]).map(chunk) | st.binary(max_size=40), max_size=5),
    st.integers(0, 50),
)
def test_no_byte_is_lost_whatever_the_stream_holds(pieces: list[bytes], cut: int) -> None:
    stream = b"".join(pieces)[: -cut or None]
    assert compressed(stream).replace(MARK, b"").replace(PROCESS, b"") == stream
