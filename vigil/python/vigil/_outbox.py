"""Keeps the invalidations of this process that the group has not confirmed."""

from __future__ import annotations

import collections
import contextlib
import logging
import re
import threading
import time
import typing

from ._errors import ClosedError, Error, is_transient
from ._journal import Journal
from ._port import HOST_DOWN, REPLY_SECONDS, Port
from ._waiting import BACK_OFF_SECONDS, POLL_SECONDS, When

# If more invalidations than this are pending, the cache with the most is cleared instead, because
# delivering the invalidations one by one would take seconds.
_KEPT_MAX = 2000
_ACK_MS = 20  # How long to wait for the group. After that, the host retries the invalidation itself.
_EXIT_SECONDS = 10
_log = logging.getLogger("vigil")

# The words of a command: its name, the cache, and perhaps a key or a tag.
Invalidation = typing.Tuple[bytes, ...]
OF_KEY, OF_TAG, OF_CACHE = b"CACHE.INVALIDATE", b"CACHE.INVALIDATETAG", b"CACHE.CLEAR"


class Outbox:
    """Delivers failed invalidations. While the host process is unreachable or invalidations are pending, a thread
    connects to the host and sends them. An invalidation is forgotten only when the host has delivered it to the
    group, so it survives the death of the host. Thread-safe."""

    def __init__(self, port: Port, directory: str | None):
        self._journal = Journal(directory)
        self.is_host_down = False  # While true, calls do not wait for the host.
        self._port, self._mutex = port, threading.RLock()
        # Each value is a unique marker, which reveals whether the invalidation was repeated while it was being
        # sent.
        self._unsent: dict[Invalidation, object] = {}
        self._at_host: set[Invalidation] = set()
        self._thread: threading.Thread | None = None

    def hides(self, cache: bytes, key: bytes) -> bool:
        """Whether the host may have a value that this process has invalidated."""
        if not self._unsent:
            return False
        # A tag's invalidation hides the whole cache, because this process does not know which entries have the tag.
        return any(name == cache and (kind != OF_KEY or rest == [key]) for kind, name, *rest in self._unsent.copy())

    def note_host_down(self, error: Error) -> None:
        with self._mutex:
            self.is_host_down = True
            self._mark_all_unsent()
            self._start(error)

    def keep(self, invalidation: Invalidation, error: BaseException) -> None:
        with self._mutex:
            if invalidation not in self._unsent and invalidation not in self._at_host:
                self._journal.append(invalidation)
            self._unsent[invalidation] = object()
            is_full = len(self._unsent) + len(self._at_host) > _KEPT_MAX
            cleared = self._clear_fullest_cache() if is_full else None
            self._start(error)
        if cleared is not None:
            _log.warning("too many invalidations are queued, so the whole cache %r will be cleared",
                         cleared.decode(errors="replace"))

    def flush(self) -> None:
        """Called before the process ends. Waits until the invalidations are sent, unless the journal has them all."""
        if not When(lambda: self._journal.is_complete or not self._unsent).wait(_EXIT_SECONDS):
            _log.error("%d invalidations are lost, because there is no host; clear their caches", len(self._unsent))

    def close(self) -> None:
        with self._mutex:
            self._journal.leave_to_host()

    def _clear_fullest_cache(self):
        """Replaces the invalidations of the cache that has the most by one clear. Returns the cache's name."""
        self._mark_all_unsent()
        [(cache, _)] = collections.Counter(each[1] for each in self._unsent).most_common(1)
        others = {each: version for each, version in self._unsent.items() if each[1] != cache}
        self._unsent = {**others, (OF_CACHE, cache): object()}
        self._journal.replace(self._unsent)
        return cache

    def _mark_all_unsent(self):
        while self._at_host:
            self._unsent[self._at_host.pop()] = object()

    def _start(self, error):
        if self._thread is None or not self._thread.is_alive():
            self._thread = threading.Thread(target=self._run, args=[str(error)], name="vigil-outbox", daemon=True)
            self._thread.start()

    def _run(self, reason):
        # Log on this thread, because the starting thread may hold a mutex and a log handler may use a cache.
        _log.warning("a cache request to the node has failed; invalidations are queued for a retry: %s", reason)
        while True:
            try:
                with contextlib.closing(self._port.take(1)) as connection:
                    return self._deliver(connection)
            except ClosedError:
                return None
            except Error:
                with self._mutex:
                    self._mark_all_unsent()
                time.sleep(BACK_OFF_SECONDS)

    def _deliver(self, connection):
        while not self._port.is_closed:
            for invalidation, version in self._unsent.copy().items():
                self._send(connection, invalidation, version)
            status = connection.call("INFO", "caches", seconds=REPLY_SECONDS)
            with self._mutex:
                self.is_host_down = False
                if not re.search(rb"undelivered_invalidations=[1-9]", status):
                    self._at_host.clear()
                    self._journal.replace(self._unsent)
                if not self._unsent and not self._at_host:
                    self._thread = None
                    return
            When(lambda: self._unsent or connection.has_input()).wait(10 * POLL_SECONDS)

    def _send(self, connection, invalidation, version):
        is_pending = False
        try:
            connection.call(*invalidation, "TIMEOUT", 1 if self._at_host else _ACK_MS, seconds=REPLY_SECONDS)
        except HOST_DOWN:
            raise
        except Error as error:
            is_pending = is_transient(error)
        with self._mutex:
            if is_pending:
                self._at_host.add(invalidation)
            if self._unsent.get(invalidation) is version:
                del self._unsent[invalidation]
