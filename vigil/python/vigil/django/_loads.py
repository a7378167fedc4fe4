"""The calls that fill the cache after a miss: get_or_set, cache_page and {% cache %}.

Each is a load of vigil.Cache, and not a write. So it never fails in an outage, and the journal need not keep it."""

from __future__ import annotations

import contextlib
import inspect
import re
import traceback
import types
import typing

from .._cache import Cache, CacheEntry
from .._errors import Error
from .._node import Node
from .._waiting import in_executor
from ._values import dumps, loads

_PAGE_PREFIXES = "views.decorators.cache.", "template.cache."
_PAGE_MODULES = "django.middleware.cache", "django.templatetags.cache"
_PAGE_KEY = re.compile(r"views\.decorators\.cache\.cache_page\.(.+)\.(GET|HEAD)\.[0-9a-f]{32}\.[0-9a-f]{32}", re.S)
# Each value is in a tuple, because vigil.Cache takes None for "not found".
_IN_TUPLE = types.SimpleNamespace(dumps=lambda boxed: dumps(*boxed), loads=lambda data: (loads(data),))


def is_page_fill(key: object) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return str(key).startswith(_PAGE_PREFIXES) and any(
        frame.f_globals.get("__name__") in _PAGE_MODULES for frame, _ in traceback.walk_stack(inspect.currentframe()))


def tags_of_page(key: object) -> list[str]:
    """Returns the key_prefix of a page of cache_page, if it has one."""
    return [page[1]] if (page := _PAGE_KEY.match(str(key))) else []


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

    def fill_page(self, node: Node) -> None:
        """Stores a page, a fragment or the list of a page's headers. Waits for no group to form or to fail over."""
        cache = self._cache_of(node, once_per_group=False)
        [(stored,)] = cache.get_many([self._key], self._compute)
        if self._entry is None:
            # Django has missed another key. The variants of a page share one list, which must outlast them all.
            if stored == self.uncached():
                self._update(node, "TOUCH", self._ttl_ms)
                return
            self._update(node, "TOUCH", 0)  # Unlike a deletion, this is not kept if it fails.
            cache.get_many([self._key], self._compute)
        self._update(node, "EXISTS")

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
