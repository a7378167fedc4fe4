"""The hot entries of a node's caches, in the memory of this process (Redis' client-side caching)."""

from __future__ import annotations

import collections
import threading
import typing

from ._arguments import to_ms
from ._errors import Error
from ._port import Connection, Port
from ._waiting import now

# Entries are fetched again after this time, so that the node sees them used and does not evict them.
_AGE_SECONDS_MAX = 10
_ENTRY_OVERHEAD_BYTES = 300
# The node sends an invalidation for this special key when a tag or a whole cache is invalidated.
_ANY_ENTRY = b"\0"
DEFAULT_MAX_STALENESS = 10


def staleness_option(seconds: float) -> tuple[object, ...]:
    """Returns the words for a read's max_staleness."""
    return () if seconds == DEFAULT_MAX_STALENESS else ("MAXSTALENESS", to_ms(seconds))


class LocalCopy:
    """This process' copy of hot cache entries. Values and invalidations arrive on one connection, so they cannot
    overtake each other. Each hit first checks that connection for input, so no thread is needed. The caller must
    hold `mutex` during each call."""

    def __init__(self, port: Port, bytes_max: int):
        self.mutex = threading.RLock()  # Reentrant, because a signal handler may use a cache.
        self._port, self._bytes_max, self._bytes = port, bytes_max, 0
        self._connection: Connection | None = None
        # Maps the cache's name + a zero byte + the key to (value, expiry, the max_staleness that the expiry obeys).
        # The oldest entry comes first.
        self._entries: collections.OrderedDict[bytes, tuple[bytes, float, float]] = collections.OrderedDict()
        # The hits and misses that have not been reported to the node yet, by the cache's name.
        self.hits: typing.DefaultDict[bytes, int] = collections.defaultdict(int)
        self.misses: typing.DefaultDict[bytes, int] = collections.defaultdict(int)

    def find(self, cache: bytes, key: bytes, max_staleness: float) -> bytes | None:
        """Returns the local value without blocking, or None if it is missing, expired or possibly invalidated."""
        entry, connection = self._entries.get(cache + b"\0" + key), self._connection
        if entry is None or connection is None or not connection.is_reusable:
            return None
        if connection.has_input() or now() >= entry[1] or max_staleness < entry[2]:
            return None
        self.hits[cache] += 1
        return entry[0]

    def fetch(self, cache: bytes, keys: list[bytes], max_staleness: float, seconds: float) -> dict[bytes, bytes]:
        """Fetches the values from the node, and applies the invalidations that have arrived."""
        connection, asked, found = self._connect(seconds), now(), {}
        options = (*staleness_option(max_staleness), "HITS", self.hits.pop(cache, 0), "MISSES", self.misses.pop(cache, 0))
        for key, reply in zip(keys, connection.call_for_each(b"CACHE.PEEK", cache, list(zip(keys)), options, seconds)):
            self.drop(name := cache + b"\0" + key)
            if isinstance(reply, Error):
                raise reply
            if reply is not None:
                found[key], valid_ms = reply
                if valid_ms > 0:
                    expiry = asked + min(valid_ms / 1000, max_staleness, _AGE_SECONDS_MAX)
                    self._add(name, (found[key], expiry, max_staleness))
        self.hits[cache] += len(found)
        return found

    def drop(self, name: bytes = _ANY_ENTRY) -> None:
        if name == _ANY_ENTRY:
            self._entries.clear()
            self._bytes = 0
        elif entry := self._entries.pop(name, None):
            self._bytes -= len(name) + len(entry[0]) + _ENTRY_OVERHEAD_BYTES

    def disconnect(self) -> None:
        self.drop()
        if self._connection is not None:
            self._connection.close()

    def _add(self, name, entry):
        if (size := len(name) + len(entry[0]) + _ENTRY_OVERHEAD_BYTES) <= self._bytes_max // 8:
            self._entries[name] = entry
            self._bytes += size
            while self._entries and self._bytes > self._bytes_max:
                self.drop(next(iter(self._entries)))

    def _connect(self, seconds):
        if self._connection is None or not self._connection.is_reusable or self._connection.has_ended():
            self.disconnect()
            connection = self._port.take(seconds)
            connection.on_push = self._on_push
            if self._bytes_max > 0:
                connection.call("HELLO", 3, seconds=seconds)
                connection.call("CLIENT", "TRACKING", "ON", seconds=seconds)
            self._connection = connection
        return self._connection

    def _on_push(self, message):
        for name in message[1] or [_ANY_ENTRY]:
            self.drop(name)
