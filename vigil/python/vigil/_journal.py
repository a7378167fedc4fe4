"""A file of this process' undelivered invalidations. If the process exits, the node's host process delivers them."""

from __future__ import annotations

import base64
import contextlib
import fcntl
import os
import typing


class Journal:
    """Writes the journal in the format that vigil/c/orphaned_journals.h describes. The file is not synced, so it
    survives the death of a process but not a power cut."""

    def __init__(self, directory: str | None):
        self._directory = directory  # None if the node is embedded, and so has no host.
        self._file: typing.BinaryIO | None = None
        self.is_complete = True  # False if an invalidation could not be written.

    def append(self, invalidation: tuple[bytes, ...]) -> None:
        verb, *arguments = invalidation
        line = b" ".join([verb, *map(base64.b64encode, arguments)]) + b"\n"
        try:
            self._file = self._file or self._create()
            self.is_complete &= self._file is not None and self._file.write(line) == len(line)
        except OSError:
            self.is_complete = False

    def replace(self, invalidations: typing.Iterable[tuple[bytes, ...]]) -> None:
        old, self._file, self.is_complete = self._file, None, True
        for each in invalidations:
            self.append(each)
        if old is not None:
            with old, contextlib.suppress(OSError):
                os.unlink(old.name)

    def leave_to_host(self) -> None:
        old, self._file = self._file, None
        if old is not None:
            old.close()

    def _create(self):
        # Keep no journal if the host runs as another user, because the host could not remove this
        # process' files. That happens if this process runs as root.
        if self._directory is None or os.stat(self._directory + "/host-log.txt").st_uid != os.geteuid():
            return None
        os.makedirs(folder := self._directory + "/invalidations", 0o700, exist_ok=True)
        file = open(f"{folder}/{os.urandom(8).hex()}", "xb", buffering=0)
        fcntl.lockf(file, fcntl.LOCK_EX)  # Unlike flock(), this lock is not inherited by a forked child.
        return file
