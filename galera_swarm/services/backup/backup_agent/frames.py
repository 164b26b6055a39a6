"""Compresses mariadb-backup's stream so that two backups still share what they have in common.

The stream consists of chunks of up to 10 MB, each from a fixed offset of one file. Each large chunk begins a
zstd frame, which zstd compresses in independent jobs of 1 MiB. So unchanged pages give the same bytes again,
whatever came before. `zstd --rsyncable` does that for any input, and takes half as much processor time again;
restic's own compression takes three times as much. Wherever frames begin, they decompress to the same stream.

zstd writes a frame for each input file, so each process gets several pipes. A process for each frame would
spend a fifth of its time on starting and on fresh memory.
"""

import os
import struct
import subprocess
import threading
from typing import IO

from .system import widen

_COMPRESS = ("zstd", "-1", "-T2", "-B1M", "--no-check", "--quiet", "--stdout", "--force")
#: Their widened pipes count towards the user's `pipe-user-pages-soft`, 64 MiB, until the process ends.
_FRAMES_PER_PROCESS = 8
_HEAD = struct.Struct("<8sxcI")  # magic, type, length of the path
_PAYLOAD = struct.Struct("<Q12x")  # its length; offset and checksum
_MAGIC = b"XBSTCK01"
_LARGE, _LONGEST_PATH = 1 << 20, 4096


class Compressor(threading.Thread):
    """Compresses a stream with zstd. size: the bytes so far. status: 0 once all input is compressed."""

    def __init__(self, source: IO[bytes], sink: IO[bytes], log: IO[bytes]) -> None:
        """Prepare the thread.

        `source` is a pipe, which is closed at the end so that its writer does not block forever.
        """
        super().__init__(daemon=True)
        self._source, self._sink, self._log = source, sink, log
        self._zstd: subprocess.Popen[bytes] | None = None
        self._inputs: list[int] = []
        """The pipes that zstd has yet to read; the first is that of the current frame."""
        self.size, self.status = 0, 1

    def run(self) -> None:
        """Compresses until the input ends, or zstd or its reader fails."""
        with self._source:
            try:
                self._begin_frame()
                while self._copy_chunk():
                    pass
                self._copy(1 << 62)  # the rest, which is no known chunk
                self.status = self._end_process()
            except OSError:
                self.status = self._end_process() or 1

    def _copy_chunk(self) -> bool:
        head, length, is_known = self._read(_HEAD.size), 0, False
        if len(head) == _HEAD.size:
            magic, kind, path = _HEAD.unpack(head)
            if is_known := magic == _MAGIC and kind in (b"P", b"E") and path <= _LONGEST_PATH:
                wanted = path + (_PAYLOAD.size if kind == b"P" else 0)
                head += self._read(wanted)
                if kind == b"P" and len(head) == _HEAD.size + wanted:
                    (length,) = _PAYLOAD.unpack(head[-_PAYLOAD.size :])
        if length >= _LARGE:
            self._begin_frame()
        while head:
            written = os.write(self._inputs[0], head)
            head, self.size = head[written:], self.size + written
        self._copy(length)
        return is_known

    def _read(self, count: int) -> bytes:
        data = b""
        while len(data) < count and (more := os.read(self._source.fileno(), count - len(data))):
            data += more
        return data

    def _copy(self, count: int) -> None:
        """Copies from pipe to pipe within the kernel."""
        while count and (moved := os.splice(self._source.fileno(), self._inputs[0], min(count, _LARGE))):
            count, self.size = count - moved, self.size + moved

    def _begin_frame(self) -> None:
        if len(self._inputs) > 1:
            os.close(self._inputs.pop(0))
        elif self._zstd and self._end_process():
            raise BrokenPipeError
        else:
            self._start_process()
        widen(self._inputs[0])

    def _start_process(self) -> None:
        ends = []
        try:
            for _ in range(_FRAMES_PER_PROCESS):
                reading, writing = os.pipe()
                ends.append(reading)
                self._inputs.append(writing)
            command = [*_COMPRESS, *(f"/dev/fd/{end}" for end in ends)]
            self._zstd = subprocess.Popen(command, stdout=self._sink, stderr=self._log, pass_fds=ends)
        finally:
            for end in ends:
                os.close(end)

    def _end_process(self) -> int:
        """Return zstd's exit status. Its unused pipes give empty frames."""
        while self._inputs:
            os.close(self._inputs.pop())
        return self._zstd.wait() if self._zstd else 1
