"""One read of a cache. The node decides who loads what; this process only runs the loader."""

from __future__ import annotations

import contextlib
import contextvars
import dataclasses
import inspect
import logging
import typing

from ._arguments import Bytes, Time, to_bytes, to_ms
from ._cache_client import CacheClient
from ._errors import DeadlineExceededError, Error, FailedPreconditionError, OutcomeUnknownError, UnavailableError
from ._local_copy import staleness_option
from ._port import HOST_DOWN, Connection, fields
from ._waiting import refuse_coroutine

# The reads whose loaders this thread or task is running.
_outer_reads: contextvars.ContextVar[tuple[CacheRead, ...]] = contextvars.ContextVar("vigil_reads", default=())


@dataclasses.dataclass(frozen=True)
class CacheEntry:
    """What a loader returns in place of a plain value, to give its entry a time to live or tags."""

    value: typing.Any  # None means that the key was not found.
    ttl: Time | None = None  # Overrides the cache's ttl or not_found_ttl. With 0, the entry is not cached.
    tags: typing.Sequence[Bytes] = ()


@dataclasses.dataclass(frozen=True)
class StampedEntry(CacheEntry):
    """An entry whose value was read before its load began. The read raises LateError if the value may be outdated."""

    since: bytes = b""  # The reply of a CACHE.STAMP from before the value was read.


def entry_options(ttl, tags):
    if isinstance(tags, (str, bytes)):
        raise TypeError("tags must be a list of tags")
    return [*(() if ttl is None else ("TTL", to_ms(ttl))), *(word for tag in tags for word in ("TAG", to_bytes(tag)))]


@dataclasses.dataclass
class CacheRead:
    """One read of several keys. The generator _steps() has the logic. It yields either a command as a tuple of
    words, or the keys for the loader as a list. run() and run_async() execute each step, and send the result or the
    exception back to the generator."""

    client: CacheClient
    cache: bytes
    keys: dict[bytes, typing.Any]  # Maps each encoded key to the key as the caller passed it.
    options: typing.Sequence[object]
    timeout: float
    max_staleness: float
    encode: typing.Callable[[typing.Any], bytes]
    _values: dict[bytes, bytes | None] = dataclasses.field(default_factory=dict)
    _loading: typing.Collection[bytes] = ()
    _connection: Connection | None = None  # Kept for the whole read, because the node ties a load to its connection.

    def run(self, loader: typing.Callable) -> dict[bytes, bytes | None]:
        with self._running() as steps:
            step = next(steps, None)
            while step is not None:
                try:
                    if isinstance(step, list):
                        result = refuse_coroutine(loader(step), "use get_async or get_many_async")
                    else:
                        self._connection = self._connection or self.client.port.take(self.client.host_seconds)
                        result = self._connection.call(*step, seconds=self._reply_seconds(step))
                except Exception as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(result)
        return self._values

    async def run_async(self, loader: typing.Callable) -> dict[bytes, bytes | None]:
        with self._running() as steps:
            step = next(steps, None)
            while step is not None:
                try:
                    if isinstance(step, list):
                        result = await awaited(loader(step))
                    else:
                        if self._connection is None:
                            self._connection = await self.client.port.take_async(self.client.host_seconds)
                        result = await self._connection.call_async(*step, seconds=self._reply_seconds(step))
                except Exception as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(result)
        return self._values

    @contextlib.contextmanager
    def _running(self):
        for outer in _outer_reads.get():
            if (outer.client, outer.cache) == (self.client, self.cache) and self.keys.keys() & outer._loading:
                raise FailedPreconditionError("a loader has asked the cache for a key that it is loading")
        before = _outer_reads.set((*_outer_reads.get(), self))
        try:
            yield self._steps()
        except BaseException:
            if self._connection is not None:
                self._connection.close()  # The node then gives an unfinished load to another caller.
            raise
        finally:
            self._loading = ()
            _outer_reads.reset(before)
        if self._connection is not None:
            self.client.port.release(self._connection)

    def _reply_seconds(self, words):
        may_wait_for_others = words != ("PING",) and len(self._values) < len(self.keys)
        return self.client.host_seconds + (2 * self.timeout if may_wait_for_others else 0)

    def _steps(self):
        asked = list(self.keys) if self.client.may_ask() else []
        reply = (yield from self._ask("MGET", len(asked), *asked, *self.options)) if asked else {}
        while "token" in reply:
            try:
                entries = yield from self._load(reply["keys"])
            except Exception as failure:
                reply = yield from self._fail(reply["token"], failure)
                if not reply:
                    raise
            else:
                reply = yield from self._ask("FILL", reply["token"], *entries)
        self._values.update(zip(asked, reply.get("values", ())))
        # If the node could not be asked, load the remaining keys without caching them.
        if missing := [name for name in self.keys if name not in self._values]:
            yield from self._load(missing)
        yield None

    def _ask(self, verb, *words):
        """Sends a CACHE command, and returns the fields of the reply. Returns {} if the node is unavailable."""
        try:
            if verb == "MGET":
                # Send a PING first, to detect a hung host quickly. MGET has a long time-out,
                # because it may wait for another caller's slow load.
                yield ("PING",)
                words += staleness_option(self.max_staleness)
            return fields((yield ("CACHE." + verb, self.cache, *words)))
        except HOST_DOWN as error:
            self.client.note_host_down(error)
        except UnavailableError:
            pass
        except OutcomeUnknownError as error:
            # This text marks a time-out. Any other text means that the node is closing.
            if "has not ended within" in str(error):
                raise DeadlineExceededError(str(error)) from None
        return {}

    def _load(self, names):
        """Calls the loader, and returns the entries for CACHE.FILL."""
        self._loading = names
        loaded = yield [self.keys[name] for name in names]
        loaded = {to_bytes(key): found for key, found in loaded.items()}  # "a" and b"a" are one key
        words: list[object] = []
        for name in names:
            found = loaded.get(name)
            entry = found if isinstance(found, CacheEntry) else CacheEntry(found)
            value = self._values[name] = None if entry.value is None else self.encode(entry.value)
            words += ["NOTFOUND"] if value is None else ["VALUE", value]
            words += entry_options(entry.ttl, entry.tags)
            words += ["SINCE", entry.since] if isinstance(entry, StampedEntry) else []
        return words

    def _fail(self, token, failure):
        """Reports a failed load. Returns the node's reply if it has stale values to serve, and {} otherwise."""
        with contextlib.suppress(Error):
            reply = yield from self._ask("FAIL", token, repr(failure).encode(errors="replace")[:1024])
            logging.getLogger("vigil").warning("a loader of the cache %r has failed: %r", self.cache, failure)
            return reply
        return {}


async def awaited(result):
    return await result if inspect.isawaitable(result) else result
