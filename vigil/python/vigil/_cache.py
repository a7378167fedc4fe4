"""A read-through cache that the nodes of a group share."""

from __future__ import annotations

import contextlib
import logging
import re
import typing

from ._arguments import Ack, Bytes, Time, to_bytes, to_ms, to_seconds
from ._cache_read import CacheEntry, CacheRead, awaited, entry_options
from ._change_guard import CacheKey, ChangeGuard
from ._errors import Error, InvalidArgumentError, OutcomeUnknownError, is_transient
from ._hit_path import MISS as _MISS
from ._journal import OF_CACHE, OF_KEY, OF_TAG
from ._local_copy import DEFAULT_MAX_STALENESS
from ._memoize import Memoized, memoize
from ._node import Node
from ._waiting import in_executor, refuse_coroutine

if typing.TYPE_CHECKING:
    import redis

__all__ = ["Cache", "CacheEntry", "Codec"]

_Key = typing.TypeVar("_Key", bound=typing.Union[str, bytes])
_Result = typing.TypeVar("_Result")


def _list_of(keys):
    if isinstance(keys, (str, bytes)):
        raise TypeError("keys must be a list of keys")
    return list(keys)


class Codec(typing.Protocol):
    """Converts values to bytes and back. The modules json and pickle are codecs."""

    def dumps(self, value: typing.Any, /) -> Bytes: ...
    def loads(self, data: bytes, /) -> typing.Any: ...


class Cache:
    """A read-through cache. Thread-safe.

    Reads do not wait for the group unless once_per_group is set, and do not fail when the host process is
    unreachable. CacheOptions in vigil/cache_options.h describes the options, but `timeout` is limited to one
    minute. Without a `codec`, values are returned as bytes. A stored value that the codec cannot read counts as a
    miss.
    """

    def __init__(self, node: Node, name: Bytes, *, ttl: Time = 300, jitter: float = 0,
                 stale_while_revalidate: Time = 0, stale_if_error: Time = 0, not_found_ttl: Time = 0,
                 timeout: Time = 5, abandon_load_after: Time = 60, once_per_group: bool = False,
                 ack: Ack | None = None, max_staleness: Time = DEFAULT_MAX_STALENESS, codec: Codec | None = None,
                 source_lag: Time = 0):
        self._node, self._name, self._timeout = node, to_bytes(name), to_seconds(timeout)
        if not re.fullmatch(rb"[^\0-\x1f\x7f]{1,128}", self._name):
            raise InvalidArgumentError("the name of a cache has 1 to 128 bytes, and no control characters")
        self._ack, self._codec, self._max_staleness = ack, codec, to_seconds(max_staleness)
        self._lifetime = ("TTL", to_ms(ttl), "JITTER", jitter, "SWR", to_ms(stale_while_revalidate),
                          "SIE", to_ms(stale_if_error))
        self._source_lag_ms = to_ms(source_lag)
        self._read_options = (*self._lifetime, "NOTFOUNDTTL", to_ms(not_found_ttl), "TIMEOUT", to_ms(timeout),
                              "ABANDON", to_ms(abandon_load_after), *(("ONCE",) if once_per_group else ()))

    # --- Reads

    def get(self, key: str | bytes, loader: typing.Callable[[], object]) -> typing.Any:
        """Returns the value, or None if it is not found. After a miss it calls `loader` on this thread. Callers that
        miss the key on this node meanwhile wait for that load. If the loader raises an exception, so does this call,
        and those callers raise LoadError, unless the cache has a stale value to serve."""
        if (value := self._find(key)) is not _MISS:
            return value
        return self.get_many([key], lambda _: {key: refuse_coroutine(loader(), "use get_async")})[0]

    def get_many(self, keys: typing.Iterable[_Key],
                 loader: typing.Callable[[list[_Key]], typing.Mapping[_Key, object]]) -> list[typing.Any]:
        """Like get(), for up to 10,000 keys in one request. `loader` receives the missing keys that no other caller
        is loading. A key that the loader omits counts as not found. The loader is called
        once more if a value that another caller was loading turns out to be outdated."""
        keys = _list_of(keys)
        values = self._decode_all(self._read(keys).run(loader))
        if unreadable := [key for key in keys if values[to_bytes(key)] is _MISS]:
            self._discard(unreadable)
            values.update(self._decode_all(self._read(unreadable).run(loader), raises=True))
        return [values[to_bytes(key)] for key in keys]

    def get_if_present(self, key: Bytes) -> typing.Any:
        """Returns the value if the cache has one that is not stale. It neither loads nor waits for a load."""
        value = self._find(key, counts_miss=True)
        return None if value is _MISS else value

    def memoize(self, *, key: typing.Callable[..., str | bytes] | None = None, ttl: Time | None = None,
                tags: typing.Sequence[Bytes] = (),
                ) -> typing.Callable[[typing.Callable[..., _Result]], Memoized[_Result]]:
        """Decorates a function or a coroutine function, so that its results are cached. `key` computes the cache
        key from the function's arguments. Without `key`, the arguments must be plain values such as numbers and
        strings. The cache must have a codec."""
        if self._codec is None:
            raise InvalidArgumentError("memoize needs a cache with a codec, such as codec=pickle")
        return lambda function: memoize(self, function, key, CacheEntry(None, ttl, tags))

    def status(self) -> dict[str, int]:
        """The statistics of this cache on the node: hits, stale_hits, misses, loads, load_errors, and more."""
        self._node._caches.report_counts(self._name)
        rows = re.findall(rb'^cache\d+:(.*?),name="?(.*?)"?\r$', self._node._port.call("INFO", "caches"), re.M)
        row = next(counts for counts, name in rows if name.decode("unicode_escape").encode("latin-1") == self._name)
        return {name: int(count) for name, count in re.findall(r"(\w+)=(\d+)", row.decode())}

    # --- Guarded changes

    def guard_change(self, *items: Bytes | CacheKey, limit: Time = 60) -> ChangeGuard:
        """Guards the change of the source that a `with` block makes, and invalidates at its end. Even if this process
        dies, the group invalidates within two seconds after the change, provided that comes within `limit`. Each item
        is a key of this cache, or a result of key(), tag() or all() of any cache of the node."""
        if not items:
            raise InvalidArgumentError("a guard needs at least one key, tag or cache")
        keys = [item if isinstance(item, CacheKey) else self.key(item) for item in items]
        return ChangeGuard(self._node._caches, keys, to_ms(limit), self._timeout, self._ack)

    def key(self, key: Bytes) -> CacheKey:
        return CacheKey((OF_KEY, self._name, to_bytes(key)), self._source_lag_ms)

    def tag(self, tag: Bytes) -> CacheKey:
        return CacheKey((OF_TAG, self._name, to_bytes(tag)), self._source_lag_ms)

    def all(self) -> CacheKey:
        return CacheKey((OF_CACHE, self._name), self._source_lag_ms)

    # --- Writes. A write that the group does not confirm raises OutcomeUnknownError. The old value is then already
    # invalid in this process, and the invalidation is delivered to the group later.

    def set(self, key: Bytes, value: object, *, ttl: Time | None = None, tags: typing.Sequence[Bytes] = ()) -> None:
        """Replaces the value, and discards the loads of the key that have begun on any node."""
        self._write(b"CACHE.SET", to_bytes(key), self._encode(value),
                    options=(*self._lifetime, *entry_options(ttl, tags)))

    def invalidate(self, key: Bytes, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """Discards the entry. Call this after the source has changed. With a `pipeline` from node.redis(), the
        invalidation takes effect atomically with that transaction's other writes."""
        self._write(OF_KEY, to_bytes(key), options=self._lag(), pipeline=pipeline)

    def invalidate_tag(self, tag: Bytes, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """As invalidate(), for all entries with this tag."""
        self._write(OF_TAG, to_bytes(tag), options=self._lag(), pipeline=pipeline)

    def clear(self, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """As invalidate(), for all entries."""
        self._write(OF_CACHE, options=self._lag(), pipeline=pipeline)

    # --- Versions for asyncio. A loader may be a coroutine function. Waiting for a load does not occupy a thread.

    async def get_async(self, key: str | bytes, loader: typing.Callable[[], object]) -> typing.Any:
        async def load(_):
            return {key: await awaited(loader())}

        value = await self._find_async(key)
        return (await self.get_many_async([key], load))[0] if value is _MISS else value

    async def get_many_async(self, keys: typing.Iterable[_Key],
                             loader: typing.Callable[[list[_Key]], object]) -> list[typing.Any]:
        keys = _list_of(keys)
        values = self._decode_all(await self._read(keys).run_async(loader))
        if unreadable := [key for key in keys if values[to_bytes(key)] is _MISS]:
            await in_executor(self._discard, unreadable)
            values.update(self._decode_all(await self._read(unreadable).run_async(loader), raises=True))
        return [values[to_bytes(key)] for key in keys]

    async def get_if_present_async(self, key: Bytes) -> typing.Any:
        value = await self._find_async(key, counts_miss=True)
        return None if value is _MISS else value

    async def set_async(self, key: Bytes, value: object, *, ttl: Time | None = None,
                        tags: typing.Sequence[Bytes] = ()) -> None:
        await in_executor(self.set, key, value, ttl=ttl, tags=tags)

    async def invalidate_async(self, key: Bytes) -> None:
        await in_executor(self.invalidate, key)

    async def invalidate_tag_async(self, tag: Bytes) -> None:
        await in_executor(self.invalidate_tag, tag)

    async def clear_async(self) -> None:
        await in_executor(self.clear)

    def _find(self, key, waits=True, counts_miss=False):
        node, key = self._node, to_bytes(key)
        # While the port counts as down, the node may lack an invalidation that this process keeps.
        if not node._shared and node._caches.may_ask():
            if (data := node._hit_path(self._name, self._max_staleness).find(key)) is not _MISS:
                return self._decode(data)
        data = node._caches.read(self._name, key, self._max_staleness, waits=waits, counts_miss=counts_miss)
        return _MISS if data is None else self._decode(data)

    async def _find_async(self, key, counts_miss=False):
        value = self._find(key, waits=False)
        return await in_executor(self._find, key, counts_miss=counts_miss) if value is _MISS else value

    def _read(self, keys):
        return CacheRead(self._node._caches, self._name, {to_bytes(key): key for key in keys}, self._read_options,
                         self._timeout, self._max_staleness, self._encode)

    def _lag(self):
        return ("LAG", self._source_lag_ms) if self._source_lag_ms and not self._node._caches.has_old_host() else ()

    def _write(self, verb, *item, options=(), pipeline=None):
        if pipeline is not None:
            return self._node._caches.write_in(pipeline, (verb, self._name, *item, *options))
        self._node._caches.await_group(self._timeout)
        [reply] = self._node._caches.write(verb, self._name, [item], self._timeout, options, self._ack)
        if isinstance(reply, Error):
            raise OutcomeUnknownError(f"{reply}; it is kept as an invalidation") if is_transient(reply) else reply
        return None

    def _discard(self, keys):
        """Invalidates entries that the codec cannot read. The time-out is tiny, because reads must not wait for the
        group."""
        logging.getLogger("vigil").warning("the cache %r has values that its codec cannot read", self._name)
        with contextlib.suppress(Error):
            self._node._caches.write(OF_KEY, self._name, [(to_bytes(key),) for key in keys], seconds=0.01)

    def _encode(self, value):
        return to_bytes(value if self._codec is None else self._codec.dumps(value))

    def _decode(self, data, raises=False):
        try:
            return data if self._codec is None or data is None else self._codec.loads(data)
        except Exception:
            if raises:
                raise
            return _MISS

    def _decode_all(self, found, raises=False):
        return {name: self._decode(data, raises) for name, data in found.items()}
