"""The state that all caches of one node share in this process."""

from __future__ import annotations

import contextlib
import typing
import weakref

from ._arguments import to_ms
from ._errors import ClosedError, UnavailableError
from ._local_copy import LocalCopy
from ._outbox import OF_KEY, Invalidation, Outbox
from ._port import HOST_DOWN, NoHostError, Port
from ._waiting import POLL_SECONDS, When, now


class CacheClient:
    """Sends cache commands to the node. Reads never raise because the host process is unreachable. A failed write
    is kept as an invalidation, and delivered later. Thread-safe."""

    def __init__(self, port: Port, host_directory: str | None, copy_bytes: int, host_seconds: float):
        self.port, self.outbox, self.host_seconds = port, Outbox(port, host_directory), host_seconds
        self._copy = LocalCopy(port, copy_bytes)
        # Detects reentry: while the mutex is held, only a signal handler can find this flag set.
        self._is_reading = False
        # Weak references to the redis-py pipelines that contain invalidations, and may be executed at any time.
        self._pipelines: list[typing.Callable[[], typing.Any]] = []

    def close(self) -> None:
        if not self.port.is_closed:
            self.outbox.flush()
        self.port.close()
        self.outbox.close()
        with self._copy.mutex:
            if not self._is_reading:
                self._copy.disconnect()

    def may_ask(self, cache: bytes, key: bytes) -> bool:
        if self.port.is_closed:
            raise ClosedError("the node is closed")
        return not self.outbox.is_host_down and not self.outbox.hides(cache, key)

    def read(self, cache: bytes, key: bytes, max_staleness: float, *, waits: bool = True,
             counts_miss: bool = False) -> bytes | None:
        """Returns a fresh value, or None. If `waits` is false, reads only this process' local copy."""
        copy = self._copy
        if not waits and self._is_reading:
            return None
        with copy.mutex:
            if not self.may_ask(cache, key) or self._is_reading:
                return None
            if self._pipelines:
                self._pipelines = [each for each in self._pipelines if len(each() or ()) > 0]
                copy.drop()
            try:
                self._is_reading = True
                if (value := copy.find(cache, key, max_staleness)) is None and waits:
                    value = copy.fetch(cache, key, max_staleness, self.host_seconds)
                    copy.misses[cache] += counts_miss and value is None
                return value
            except HOST_DOWN as error:
                copy.disconnect()
                self.outbox.note_host_down(error)
                return None
            finally:
                self._is_reading = False

    def report_counts(self, cache: bytes) -> None:
        with self._copy.mutex:
            hits, misses = self._copy.hits.pop(cache, 0), self._copy.misses.pop(cache, 0)
        self.port.call("CACHE.PEEK", cache, "", "HITS", hits, "MISSES", misses)

    def write(self, invalidation: Invalidation, words: typing.Sequence[object], seconds: float,
              ack: object = None) -> typing.Any:
        """Sends the command `words`. If that fails, keeps `invalidation` for later delivery. The command must
        invalidate at least what `invalidation` does."""
        try:
            if self.outbox.is_host_down:
                raise NoHostError("the node's host is away")
            return self._call(invalidation, words, seconds, ack)
        except BaseException as error:
            if not self.port.is_closed:
                self.outbox.keep(invalidation, error)
            raise

    def write_in(self, pipeline: typing.Any, invalidation: Invalidation) -> None:
        self.port.call(*invalidation, pipeline=pipeline)
        with self._copy.mutex:
            self._pipelines = [*(each for each in self._pipelines if len(each() or ()) > 0), weakref.ref(pipeline)]

    def update(self, cache: bytes, key: bytes, words: typing.Sequence[object], seconds: float,
               retries: bool) -> typing.Any:
        """Sends CACHE.UPDATE. If `retries` is true, retries for up to `seconds` after errors that applied nothing."""
        end = now() + seconds
        while When(lambda: not self.outbox.hides(cache, key)).wait(end - now()):
            try:
                return self._call((OF_KEY, cache, key), ("CACHE.UPDATE", cache, key, *words),
                                  max(end - now(), POLL_SECONDS), None)
            except UnavailableError:
                if not retries or When(lambda: now() >= end).wait(POLL_SECONDS):
                    raise
        raise UnavailableError("this process has yet to deliver an invalidation of the key")

    def _call(self, invalidation, words, seconds, ack):
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(self._drop, invalidation)
            try:
                port = self.port if ack is None else self.port.with_ack(ack)
                connection = port.take(self.host_seconds)
                cleanup.callback(port.release, connection)
                return connection.call(*words, "TIMEOUT", to_ms(seconds), seconds=seconds + self.host_seconds)
            except HOST_DOWN as error:
                self.outbox.note_host_down(error)
                raise

    def _drop(self, invalidation):
        """Applies `invalidation` to the local copy now. The host's own notification uses another connection, and so
        may arrive later."""
        with self._copy.mutex:
            if invalidation[0] == OF_KEY:
                self._copy.drop(b"\0".join(invalidation[1:]))
            else:
                self._copy.drop()
