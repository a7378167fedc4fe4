"""The hits of a cache whose node runs in this process. They are calls, and need no round trip to the node's port."""

from __future__ import annotations

import ctypes
import typing
from ctypes import c_size_t, c_void_p

from . import _library as library
from ._arguments import time_text
from ._errors import NotFoundError

MISS: typing.Any = object()
# A node knows a limited number of caches, and cannot forget one that has a HitPath.
HIT_PATHS_MAX = 128


class HitPath:
    """Owns a vigil_cache of the C API. Thread-safe.

    All that is not a hit is a MISS, even an error such as a bad option or a closed node. The caller then asks the
    port, which reports that error."""

    def __init__(self, node: c_void_p, name: bytes, max_staleness: float) -> None:
        self._cache = c_void_p()
        library.cache_open(node, name, f"max_staleness {time_text(max_staleness)}".encode(), self._cache, None)

    def __del__(self, destroy: typing.Callable[[c_void_p], None] = library.cache_destroy) -> None:
        destroy(self._cache)

    def find(self, key: bytes) -> bytes | None:
        """Returns a fresh value, None if the cache knows that the source has no such key, or MISS. Never waits."""
        value, size = c_void_p(), c_size_t()
        if code := library.cache_try_hit(self._cache, key, len(key), value, size):
            return None if code == NotFoundError.code else MISS
        try:
            return ctypes.string_at(value, size.value)
        finally:
            library.free(value)
