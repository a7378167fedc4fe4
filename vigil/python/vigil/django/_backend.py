"""What the two backends have in common: the node, the keys and the times."""

from __future__ import annotations

import math
import typing
import warnings

from django.core.cache.backends.base import DEFAULT_TIMEOUT, BaseCache
from django.core.exceptions import ImproperlyConfigured

from .._arguments import to_ms
from .._errors import Error, InvalidArgumentError, UnavailableError
from .._node import Node
from .._waiting import in_executor
from ._lock import CacheLock
from ._options import NODE_OPTIONS, Options, node_options
from ._sessions import check_sessions
from ._values import MISSING

Key = typing.Any  # Django formats any object into a key.
Timeout = typing.Any  # Seconds, None for no expiry, or DEFAULT_TIMEOUT.
Version = typing.Optional[int]

_OPEN_SECONDS = 2  # How long a worker waits for the host process to start, before serving without it.
_NO_EXPIRY_MS = to_ms(math.inf) // 2  # An entry without an expiry is stored with twice this time, about 30 years.
# Django makes a backend for each thread and task, so the nodes are kept here, by their options.
_nodes: dict[str, Node] = {}


class Backend(BaseCache):
    def __init__(self, location: str, params: dict[str, typing.Any]):
        if misplaced := NODE_OPTIONS.intersection(params):
            raise ImproperlyConfigured(f"{sorted(misplaced)} has no effect beside BACKEND. Move it into OPTIONS")
        options = params.get("OPTIONS", {})
        super().__init__({**params, "OPTIONS": {}})
        self._name = (location or "django").encode()
        self._options: Options = {"shared": True, "open_timeout": 0, **options}
        self._node_key = repr(sorted(options.items()))

    @property
    def node(self) -> Node:
        """The node of this backend, for locks, queues and vigil.Cache. The first use opens it."""
        if self._node_key not in _nodes:
            # Django runs the check only if this module was imported early, as through INSTALLED_APPS.
            for warning in check_sessions():
                if not warning.is_silenced():
                    warnings.warn(f"{warning.msg} {warning.hint}", RuntimeWarning)
            opened = Node(**node_options(self._options))
            try:
                opened.connect(_OPEN_SECONDS).close()
            except UnavailableError as error:
                opened._caches.note_host_down(error)
            except Error:
                pass  # Later calls raise the same error.
            if _nodes.setdefault(self._node_key, opened) is not opened:
                opened.close()
        return _nodes[self._node_key]

    def incr(self, key: Key, delta: int = 1, version: Version = None) -> int:
        try:
            total = self._add_to(self._key(key, version), delta)
        except InvalidArgumentError as error:
            raise TypeError(f"cannot add {delta!r} to the value of {key!r} as integers of 64 bits: {error}") from error
        if total is None:
            raise ValueError(f"Key '{key}' not found")
        return total

    def has_key(self, key: Key, version: Version = None) -> bool:
        return self.get(key, MISSING, version) is not MISSING

    def ttl(self, key: Key, version: Version = None) -> int | None:
        """Returns the seconds until the key expires, 0 if it is missing, or None if it has no expiry."""
        left_ms = self._left_ms(key, version)
        return None if left_ms > _NO_EXPIRY_MS else max(round(left_ms / 1000), 0)

    def lock(self, key: Key, version: Version = None, timeout: float | None = None, sleep: float = 0.1,
             blocking: bool = True, blocking_timeout: float | None = None, thread_local: bool = True) -> CacheLock:
        """Returns a lock of the whole group, as django-redis does. `sleep` has no effect, because no waiter polls."""
        # A lock's ttl may not exceed the registry's lease, which is 20 seconds by default, and at least five.
        ttl = 5 if "registry_lease" in self._options else 10
        name = self._name + b"\0" + Backend._key(self, key, version)
        return CacheLock(self.node, name, ttl, timeout, blocking, blocking_timeout, thread_local)

    # Override these async methods, because Django's default versions do not call this class's
    # synchronous versions, and so would be neither atomic nor batched.
    async def aincr(self, key: Key, delta: int = 1, version: Version = None) -> int:
        return await in_executor(self.incr, key, delta, version)

    async def aget_many(self, keys: typing.Iterable[Key], version: Version = None) -> dict[Key, typing.Any]:
        return await in_executor(self.get_many, keys, version)

    async def adelete_many(self, keys: typing.Iterable[Key], version: Version = None) -> None:
        await in_executor(self.delete_many, keys, version)

    async def aset_many(self, data: dict[Key, object], timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None,
                        **tags: typing.Iterable[str]) -> list[Key]:
        return await in_executor(self.set_many, data, timeout, version, **tags)

    def _key(self, key: Key, version: Version) -> bytes:
        name: str = self.make_key(key, version=version)
        self.validate_key(name)
        return name.encode(errors="surrogatepass")

    def _ttl_ms(self, timeout: Timeout) -> int:
        timeout = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
        if isinstance(timeout, (str, bytes)):  # RedisCache takes a time-out from the environment as it is.
            timeout = float(timeout)
        return max(to_ms(math.inf if timeout is None else timeout), 0)

    def _add_to(self, key: bytes, delta: int) -> int | None:
        """Adds `delta` to the value. Returns the sum, or None if there is no such key."""
        raise NotImplementedError

    def _left_ms(self, key: Key, version: Version) -> float:
        """Returns the time until the key expires, or 0 if it is missing."""
        raise NotImplementedError
