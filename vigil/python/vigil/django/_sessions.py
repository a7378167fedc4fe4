"""Django's sessions. vigil.django.Cache keeps them in a table of its node, where they are neither evicted nor
cleared, and where no failover brings back a session that has ended."""

from __future__ import annotations

import time
import typing

from django.conf import settings
from django.contrib.sessions.backends import cache as cache_sessions
from django.contrib.sessions.backends.base import UpdateError
from django.core import checks

from .._node import Node
from .._waiting import in_executor
from ._options import has_table
from ._values import dumps, loads

_CACHED_DB = "django.contrib.sessions.backends.cached_db"
_ENGINES = "vigil.django", "django.contrib.sessions.backends.cache", _CACHED_DB


def is_session(key: object) -> bool:
    """False for cached_db, whose keys begin in the same way. Its entries are copies of rows, which clear() must end."""
    return str(key).startswith(cache_sessions.KEY_PREFIX) and not str(key).startswith("django.contrib.sessions.cached_db")


@checks.register(checks.Tags.caches)
def check_sessions(**_: object) -> list[checks.Warning]:
    if not settings.configured or settings.SESSION_ENGINE not in _ENGINES:
        return []
    cache = settings.CACHES.get(settings.SESSION_CACHE_ALIAS, {})
    is_in_table = settings.SESSION_ENGINE != _CACHED_DB and has_table(cache.get("OPTIONS", {}))
    if cache.get("BACKEND") != "vigil.django.Cache" or is_in_table:
        return []
    return [checks.Warning("Sessions are cached in vigil.django.Cache, so they can outlast a logout in an outage.",
                           hint="Use the engine vigil.django on a cache with a registry and no peers, or keep sessions "
                                "only in the database, or in vigil.django.DurableCache.", id="vigil.W001")]


class SessionRow:
    """One session in the table of a CacheNode. In an outage each call raises vigil.Error, even with FAIL_OPEN."""

    def __init__(self, node: Node, cache: bytes, key: bytes) -> None:
        self._node, self._prefix, self._key = node, cache + b"\0", key

    def get(self, default: object) -> typing.Any:
        found = self._call("TABLE.GET")
        return default if found is None else loads(found[0])

    def left_ms(self) -> float:
        found = self._call("TABLE.GET")
        return 0 if found is None else found[1] - time.time() * 1000

    def set(self, value: object, ttl_ms: int, *condition: str) -> bool:
        """`condition` is NX, XX or nothing. Returns whether it held."""
        # A table refuses a ttl of zero, which Django passes for a session that has expired.
        return bool(self._call("TABLE.SET", dumps(value), max(ttl_ms, 1), *condition))

    def touch(self, ttl_ms: int) -> bool:
        return bool(self._call("TABLE.EXPIRE", max(ttl_ms, 1)))

    def delete(self) -> bool:
        return bool(self._call("TABLE.DEL"))

    def _call(self, verb: str, *words: object) -> typing.Any:
        self._node._caches.await_group()
        return self._node._port.call(verb, self._prefix, self._key, *words)


class SessionStore(cache_sessions.SessionStore):
    """A session store that lets errors propagate. Django's own store treats any error as a missing session, and so
    would log users out during an outage."""

    def load(self) -> dict[str, typing.Any]:
        if (data := self._cache.get(self.cache_key)) is None:
            self._session_key = None
        return data or {}

    def save(self, must_create: bool = False) -> None:
        """Django's own store reads and then writes, and so can undo a logout that comes in between."""
        data = {} if must_create or self.session_key is None else self._get_session()  # A load may forget the key.
        find_row = getattr(self._cache, "_session_row", None)
        if must_create or self.session_key is None or not find_row or not (row := find_row(self.cache_key, None)):
            super().save(must_create)
        elif not row.set(data, self._cache._ttl_ms(self.get_expiry_age()), "XX"):
            raise UpdateError

    async def aload(self) -> dict[str, typing.Any]:
        return await in_executor(self.load)

    async def asave(self, must_create: bool = False) -> None:
        await in_executor(self.save, must_create)
