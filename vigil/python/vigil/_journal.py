"""Saves the writes of this process as invalidations while the node's host is away. The host delivers them."""

from __future__ import annotations

import base64
import contextlib
import fcntl
import os
import time
import typing

from . import _library
from ._errors import Error

# The words of a command: its name, the cache, and perhaps a key or a tag.
Invalidation = typing.Tuple[bytes, ...]
OF_KEY, OF_TAG, OF_CACHE = b"CACHE.INVALIDATE", b"CACHE.INVALIDATETAG", b"CACHE.CLEAR"

_GROUP_BYTES_IN_NAME = 100
_SET = b" SET"
_SETS_MAX = 50_000  # How many sets a compaction keeps. They take a few megabytes.


class Journal:
    """This process' file in the journal that vigil/c/journal.h describes. Thread-compatible."""

    def __init__(self, directory: str | None, kind: str, group: bytes):
        """`directory` is None if the node is embedded, and so has no host. `kind` is members, peers or private."""
        self._directory, self.kind = directory, kind
        self._subfolder = f"{kind}-{group[:_GROUP_BYTES_IN_NAME].hex()}"
        self._file: typing.BinaryIO | None = None
        self._caches: set[bytes] = set()  # The caches that the fallback of the file clears.
        self._lines_until_compaction = 0
        self._released: list[str] = []
        self.forgotten_sets = 0
        self.fallback_error = ""

    def append(self, invalidations: typing.Sequence[Invalidation], are_sets: bool) -> None:
        """Raises OSError if the invalidations cannot be saved."""
        self._restore()
        if self._file is None:
            self._file, self._lines_until_compaction = self._create(), 2 * _SETS_MAX
            self._caches = set()
        _write(self._file, [b" ".join([verb, *map(base64.b64encode, arguments)]) + (_SET if are_sets else b"")
                            for verb, *arguments in invalidations])
        self._add_fallback(self._file, {cache for _, cache, *_ in invalidations} - self._caches)
        self._lines_until_compaction -= len(invalidations)
        with contextlib.suppress(OSError):  # The old file is still complete.
            if self._lines_until_compaction <= 0:
                self._compact(self._file)

    def release(self) -> None:
        """Leaves the file to the host."""
        with contextlib.suppress(OSError):
            self._restore()
        file, self._file = self._file, None
        if file is not None:
            with file:
                if file.tell() > 0:  # The host ignores an empty file.
                    self._released.append(file.name)

    def is_replayed(self) -> bool:
        """Whether the host has applied all released files."""
        self._released = list(filter(os.path.exists, self._released))
        return not self._released

    def is_delivered(self) -> bool:
        """Whether no process' write waits for the group. The host removes the files when the group has them all."""
        try:
            return not os.listdir(f"{self._directory}/invalidations/{self._subfolder}")
        except FileNotFoundError:
            return True

    def has_host(self) -> bool:
        return os.path.exists(f"{self._directory}/redis.sock")

    def joining_since(self) -> float | None:
        """Returns the time since which a node with peers has been starting, or None once it has been in its group."""
        if self.kind != "peers" or self._directory is None:
            return None
        has_host = self.has_host()  # A host creates JOINING before its socket.
        try:
            return os.stat(self._directory + "/JOINING").st_mtime
        except OSError:
            return None if has_host else time.time()

    def _add_fallback(self, file, caches):
        """See vigil/c/journal_fallback.h. A machine without a writable disk must serve anyway."""
        for cache in caches:
            try:
                _library.call(_library.add_fallback, os.fsencode(file.name), cache)
                self._caches.add(cache)
            except Error as error:
                self.fallback_error = str(error)

    def _restore(self):
        """Writes the file again if somebody has removed it."""
        if self._file is not None and os.fstat(self._file.fileno()).st_nlink == 0:
            self._compact(self._file)

    def _compact(self, old):
        """Removes repeated lines and the oldest sets."""
        old.seek(0)
        newest_first = dict.fromkeys(reversed(old.read().splitlines()))
        forgotten = set([line for line in newest_first if line.endswith(_SET)][_SETS_MAX:])
        lines = [line for line in reversed(newest_first) if line not in forgotten]
        self._lines_until_compaction = max(len(lines), _SETS_MAX)
        _write(new := self._create(), lines)
        self._file, caches, self._caches = new, self._caches, set()
        self._add_fallback(new, caches)
        if self._caches == caches:
            _library.call(_library.remove_fallback, os.fsencode(old.name))
        with old, contextlib.suppress(FileNotFoundError):
            os.unlink(old.name)
        self.forgotten_sets += len(forgotten)

    def _create(self):
        if self._directory is None:
            raise OSError("an embedded node has no journal")
        try:
            user = os.lstat(self._directory + "/host-log.txt").st_uid
        except FileNotFoundError:  # Any user may run a node in a directory of root.
            user = os.lstat(self._directory).st_uid or os.geteuid()
        if user != os.geteuid():
            raise PermissionError("the host runs as another user, who could not use a journal of this process")
        for folder in self._directory + "/invalidations", f"{self._directory}/invalidations/{self._subfolder}":
            os.makedirs(folder, 0o700, exist_ok=True)
            if os.path.islink(folder):
                raise NotADirectoryError(folder + " is a link")
        file = open(f"{folder}/{os.urandom(8).hex()}", "xb+", buffering=0)
        fcntl.lockf(file, fcntl.LOCK_EX)  # Unlike flock(), this lock is not inherited by a forked child.
        return file


def _write(file, lines):
    rest = b"\n".join([b"", *lines, b""])  # The first line break ends a line that a full disk may have truncated.
    while rest:
        rest = rest[file.write(rest):]
