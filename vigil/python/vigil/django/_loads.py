"""The calls that fill the cache after a miss: get_or_set, cache_page and {% cache %}.

Each is a load of vigil.Cache, and not a write. So it never fails in an outage, and the journal need not keep it."""

from __future__ import annotations

import contextlib
import types
import typing

from .._cache import Cache, CacheEntry
from .._cache_read import StampedEntry
from .._errors import Error, LateError
from .._node import Node
from .._waiting import in_executor
from . import _pages
from ._values import dumps, loads

# Each value is in a tuple, because vigil.Cache takes None for "not found".
_IN_TUPLE = types.SimpleNamespace(dumps=lambda boxed: dumps(*boxed), loads=lambda data: (loads(data),))


class Load:
    """The load of one key, whose value is `default`, or its result if it is callable."""

    def __init__(self, cache: bytes, key: bytes, default: object, ttl_ms: int, tags: list[bytes],
                 max_staleness: float) -> None:
        self._cache, self._key, self._default, self._ttl_ms, self._tags = cache, key, default, ttl_ms, tags
        self._max_staleness = max_staleness
        self._entry: CacheEntry | None = None
        self._has_begun = False

    def uncached(self) -> typing.Any:
        """Returns the default without caching it."""
        return (self._entry or self._compute([self._key])[self._key]).value[0]

    def get_or_set(self, node: Node) -> typing.Any:
        if found := self._stored(node):
            return found[0]
        try:
            node._caches.await_group()  # A new node would keep the value for itself.
            [loaded] = self._cache_of(node, once_per_group=True).get_many([self._key], self._compute)
            return self._winner(node, loaded)
        except Error as error:
            return self._despite(error)

    async def get_or_set_async(self, node: Node) -> typing.Any:
        if found := await in_executor(self._stored, node):
            return found[0]
        try:
            await in_executor(node._caches.await_group)
            [loaded] = await self._cache_of(node, once_per_group=True).get_many_async([self._key], self._compute)
            return await in_executor(self._winner, node, loaded)
        except Error as error:
            return self._despite(error)

    def fill_page(self, node: Node, key: str) -> None:
        """Stores a page, a fragment or the list of a page's headers, whose key in Django is `key`. Waits for no group
        to form or to fail over. Stores nothing if the rendering may be older than an invalidation."""
        rendering, is_list = _pages.take_rendering(node, self._cache, key), _pages.is_header_list(key)
        if rendering.stamp == b"":
            if not rendering.has_missed:
                self._remove(node)
            return

        def stamped(names: list[bytes]) -> dict[bytes, CacheEntry]:
            entry = self._compute(names)[self._key]
            return {self._key: StampedEntry(entry.value, entry.ttl, entry.tags, rendering.stamp) if rendering.stamp else entry}

        cache = self._cache_of(node, once_per_group=False)
        try:
            [(stored,)] = cache.get_many([self._key], stamped)
        except LateError:
            rendering.stamp = b""  # If this is a list of headers, its page is as old.
            return
        if is_list:
            rendering.has_stored_list = self._entry is not None
        if self._entry is None:
            # The variants of a page share one list of headers, which must outlast them all.
            if stored == self.uncached():
                self._update(node, "TOUCH", self._ttl_ms)
                return
            if not is_list:
                # Another request has just stored the page, unless the site renews it: without a miss, or by deleting
                # its list. The removal outdates the stamp, so the next request stores the new page.
                if rendering.has_stored_list or not rendering.has_missed:
                    self._remove(node)
                return
            self._remove(node)
            cache.get_many([self._key], self._compute)
        self._update(node, "EXISTS")

    def _remove(self, node: Node) -> None:
        self._update(node, "TOUCH", 0)  # Unlike a deletion, this is not kept if it fails.

    def _cache_of(self, node: Node, once_per_group: bool) -> Cache:
        return Cache(node, self._cache, once_per_group=once_per_group, max_staleness=self._max_staleness, codec=_IN_TUPLE)

    def _compute(self, _: list[bytes]) -> dict[bytes, CacheEntry]:
        self._has_begun = True
        value = self._default() if callable(self._default) else self._default
        self._entry = CacheEntry((value,), self._ttl_ms / 1000, self._tags)
        return {self._key: self._entry}

    def _stored(self, node: Node) -> tuple[typing.Any] | None:
        if (data := node._caches.read(self._cache, self._key, self._max_staleness)) is not None:
            with contextlib.suppress(Exception):  # The load replaces a value that cannot be read.
                return (loads(data),)
        return None

    def _winner(self, node: Node, loaded: tuple[typing.Any]) -> typing.Any:
        """Returns what the cache holds, which a write during the load may have set. Sites rely on all callers of
        get_or_set getting one value, such as a random token."""
        self._update(node, "EXISTS")  # As after a set, wait until the other machines have the value.
        return (self._stored(node) or loaded)[0]

    def _update(self, node: Node, *words: object) -> None:
        with contextlib.suppress(Error):  # In an outage this machine caches the value alone.
            node._caches.update(self._cache, self._key, words, node._caches.host_seconds)

    def _despite(self, error: Error) -> typing.Any:
        """Returns the default if the cache has failed, or another caller's load has failed or taken too long."""
        if self._has_begun and self._entry is None:
            raise error  # The default itself has raised the error.
        return self.uncached()
