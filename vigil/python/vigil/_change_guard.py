"""Keeps a cache right even if this process dies between a change and its invalidation."""

from __future__ import annotations

import logging
import types
import typing

from ._arguments import to_ms
from ._cache_client import CacheClient
from ._errors import Error, FailedPreconditionError, InvalidArgumentError, LateError
from ._journal import OF_CACHE, OF_KEY, OF_TAG, Invalidation
from ._port import HOST_DOWN, Connection, NoHostError
from ._waiting import in_executor

_KINDS = {OF_KEY: "KEY", OF_TAG: "TAG", OF_CACHE: "ALL"}


class CacheKey(typing.NamedTuple):
    """Names an entry, a tag or a whole cache, for Cache.guard_change()."""

    invalidation: Invalidation
    source_lag_ms: int

    def words(self) -> tuple[object, ...]:
        verb, cache, *item = self.invalidation
        return cache, _KINDS[verb], item[0] if item else b"", self.source_lag_ms


class ChangeGuard:
    """The result of Cache.guard_change(), for `with` or `async with`. Thread-compatible.

    Entering raises UnavailableError or another Error if the change cannot be guarded, and the block does not run.
    Leaving invalidates, and raises nothing, because the group otherwise invalidates by itself. After an exception
    the guard stays open until its limit, because a commit that has failed may still take effect.
    vigil/change_guard.h has the promise.
    """

    def __init__(self, client: CacheClient, items: typing.Sequence[CacheKey], limit_ms: int, seconds: float,
                 ack: object) -> None:
        self._client, self._items, self._limit_ms, self._seconds = client, items, limit_ms, seconds
        self._port = client.port if ack is None else client.port.with_ack(ack)
        self._connection: Connection | None = None  # The node's guard belongs to this connection.
        self.was_late = False
        """True if the limit had passed at the end of the block. The change was then not guarded to its end."""

    def __enter__(self) -> ChangeGuard:
        if self._connection is not None:
            raise InvalidArgumentError("this guard is open already; call guard_change() again")
        self._client.await_group(self._seconds)
        if not self._client.may_ask():
            raise NoHostError("the node's host is away, so the change cannot be guarded")
        if self._client.has_old_host():
            raise FailedPreconditionError("a change cannot be guarded while the node's host runs version 0.8")
        try:
            connection = self._port.take(self._client.host_seconds)
            words = (word for item in self._items for word in item.words())
            self._call(connection, "CACHE.GUARD", self._limit_ms, to_ms(self._seconds), *words)
        except HOST_DOWN as error:
            self._client.note_host_down(error)
            raise
        self._connection = connection
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: types.TracebackType | None) -> None:
        connection, self._connection = self._connection, None
        assert connection is not None
        invalidations = [item.invalidation for item in self._items]
        try:
            self._call(connection, "CACHE.FINISH", *(() if kind is None else ("DROP",)))
            self._port.release(connection)
        except LateError as error:
            self.was_late = True
            logging.getLogger("vigil").warning("%s", error)
        except HOST_DOWN as error:
            self._client.keep_if_possible(invalidations, error)
        except Error:
            pass  # The host keeps the invalidations, and the group repeats them.
        finally:
            self._client.drop(invalidations)

    def drop(self) -> None:
        """Ends the block as an exception does: the guard stays open until its limit."""
        self.__exit__(Error, None, None)

    async def __aenter__(self) -> ChangeGuard:
        return typing.cast(ChangeGuard, await in_executor(self.__enter__))

    async def __aexit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                        traceback: types.TracebackType | None) -> None:
        await in_executor(self.__exit__, kind, exception, traceback)

    def _call(self, connection: Connection, *words: object) -> None:
        """Closes the connection after any failure, which drops a guard that the node may have opened."""
        try:
            connection.call(*words, seconds=self._seconds + self._client.host_seconds)
        except BaseException:
            connection.close()
            raise
