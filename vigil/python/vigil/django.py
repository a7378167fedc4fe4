"""Cache backends and a session engine for Django. docs/python.md has the settings.

LOCATION names the cache. OPTIONS are those of vigil.Node, which is always shared.
"""

from __future__ import annotations

import logging
import math
import pickle
import re
import typing

from django.contrib.sessions.backends import cache as cache_sessions
from django.core.cache.backends.base import DEFAULT_TIMEOUT, BaseCache

from ._arguments import to_ms
from ._errors import Error, InvalidArgumentError, UnavailableError, is_transient
from ._local_copy import DEFAULT_MAX_STALENESS
from ._node import Node
from ._outbox import OF_CACHE, OF_KEY
from ._waiting import in_executor

__all__ = ["Cache", "DurableCache", "SessionStore"]

_OPEN_SECONDS = 2  # How long a worker waits for the host process to start, before serving without it.
_WRITE_SECONDS = 5  # The time-out of the calls that raise an error during an outage.
_MISSING = object()
_log = logging.getLogger("vigil")
# Django makes a backend for each thread and task, so the nodes are kept here, by their options.
_nodes: dict[str, Node] = {}


def _dumps(value):
    """An integer is stored as its digits, so that the node can add to it."""
    return b"%d" % value if type(value) is int else pickle.dumps(value, pickle.HIGHEST_PROTOCOL)


def _loads(data):
    return pickle.loads(data) if data.startswith(pickle.PROTO) else int(data)


class _Backend(BaseCache):
    def __init__(self, location: str, params: dict[str, typing.Any]):
        options = params.get("OPTIONS", {})
        super().__init__({**params, "OPTIONS": {}})
        self._name = (location or "django").encode()
        self._options: dict[str, typing.Any] = {"shared": True, "open_timeout": 0, **options}
        self._node_key = repr(sorted(options.items()))

    @property
    def node(self) -> Node:
        """The node of this backend, for locks, queues and vigil.Cache. The first use opens it."""
        if self._node_key not in _nodes:
            opened = Node(**self._options)
            try:
                opened.connect(_OPEN_SECONDS).close()
            except UnavailableError as error:
                opened._caches.outbox.note_host_down(error)
            except Error:
                pass  # Later calls raise the same error.
            if _nodes.setdefault(self._node_key, opened) is not opened:
                opened.close()
        return _nodes[self._node_key]

    def _key(self, key, version):
        key = self.make_key(key, version=version)
        self.validate_key(key)
        return key.encode(errors="surrogatepass")

    def _ttl_ms(self, timeout):
        timeout = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
        return max(to_ms(math.inf if timeout is None else timeout), 0)

    def _add_to(self, key, delta):
        """Adds `delta` to the value. Returns the sum, or None if there is no such key."""
        raise NotImplementedError

    def incr(self, key, delta=1, version=None):
        try:
            total = self._add_to(self._key(key, version), delta)
        except InvalidArgumentError as error:
            raise TypeError(f"cannot add {delta!r} to the value of {key!r} as integers of 64 bits") from error
        if total is None:
            raise ValueError(f"Key '{key}' not found")
        return total

    def has_key(self, key, version=None):
        return self.get(key, _MISSING, version) is not _MISSING

    # Override these async methods, because Django's default versions do not call this class's
    # synchronous versions, and so would not be atomic.
    async def aincr(self, key, delta=1, version=None):
        return await in_executor(self.incr, key, delta, version)

    async def aset_many(self, data, timeout=DEFAULT_TIMEOUT, version=None):
        return await in_executor(self.set_many, data, timeout, version)


class Cache(_Backend):
    """A cache backend whose entries are evicted at max_memory. In an outage only add, incr and touch raise an
    error."""

    def __init__(self, location: str, params: dict[str, typing.Any]):
        super().__init__(location, params)
        self._max_staleness = float(params.get("MAX_STALENESS", DEFAULT_MAX_STALENESS))

    def get(self, key, default=None, version=None):
        data = self.node._caches.read(self._name, self._key(key, version), self._max_staleness, counts_miss=True)
        try:
            return default if data is None else _loads(data)
        except Exception as error:  # A deployment may have removed the pickled value's class.
            _log.warning("the cached value of %r cannot be read: %r", key, error)
            return default

    def set(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        self.set_many({key: value}, timeout, version)

    def set_many(self, data, timeout=DEFAULT_TIMEOUT, version=None):
        ttl = self._ttl_ms(timeout)
        replies = self._write([("CACHE.SET", self._key(key, version), _dumps(value), "TTL", ttl)
                               for key, value in data.items()])
        return [key for key, reply in zip(data, replies) if reply is None]

    def delete(self, key, version=None):
        return bool(self._write([("CACHE.UPDATE", self._key(key, version), "DELETE")])[0])

    def delete_many(self, keys, version=None):
        self._write([(OF_KEY, self._key(key, version)) for key in keys])

    def clear(self):
        caches, invalidation = self.node._caches, (OF_CACHE, self._name)
        try:
            caches.write(invalidation, invalidation, caches.host_seconds)
        except Error as error:
            _log.warning("the cache is cleared on other machines later: %s", error)

    def add(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        return bool(self._update(self._key(key, version), "ADD", self._ttl_ms(timeout), _dumps(value)))

    def touch(self, key, timeout=DEFAULT_TIMEOUT, version=None):
        return bool(self._update(self._key(key, version), "TOUCH", self._ttl_ms(timeout)))

    def get_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        if (value := self.get(key, _MISSING, version)) is not _MISSING:
            return value
        return self._get_or_add(key, default() if callable(default) else default, timeout, version)

    async def aget_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        if (value := await in_executor(self.get, key, _MISSING, version)) is not _MISSING:
            return value
        return await in_executor(self._get_or_add, key, default() if callable(default) else default, timeout, version)

    def _get_or_add(self, key, value, timeout, version):
        try:
            if not self.node._caches.outbox.is_host_down:
                self._update(self._key(key, version), "ADD", self._ttl_ms(timeout), _dumps(value),
                             seconds=self.node._caches.host_seconds, retries=False)
        except Error as error:
            _log.warning("the value of %r may not have been cached: %s", key, error)
        return self.get(key, value, version)

    def _add_to(self, key, delta):
        return self._update(key, "INCRBY", delta)

    def _update(self, key, *words, seconds=_WRITE_SECONDS, retries=True):
        return self.node._caches.update(self._name, key, words, seconds, retries)

    def _write(self, commands):
        """Sends the commands and returns their replies. A failed write has the reply None, and is kept as an
        invalidation. After the first transient error the remaining commands are not sent, so an outage costs only
        one time-out."""
        caches, replies, outage = self.node._caches, [], None
        for verb, key, *words in commands:
            reply, invalidation = None, (OF_KEY, self._name, key)
            try:
                if outage is None:
                    reply = caches.write(invalidation, (verb, self._name, key, *words), caches.host_seconds)
                else:
                    caches.outbox.keep(invalidation, outage)
            except Error as error:
                _log.warning("the write of %r is kept as an invalidation: %s", key, error)
                outage = error if is_transient(error) else None
            replies.append(reply)
        return replies


class DurableCache(_Backend):
    """A cache backend for sessions. Its entries are ordinary keys, which the default policy never evicts. Writes
    wait for a quorum, and reads are linearizable. In an outage both raise vigil.Error."""

    # The script returns the sum as a string, because a Lua number would round a large sum.
    _ADD_TO = """if redis.call('EXISTS', KEYS[1]) == 0 then return false end
                 redis.call('INCRBY', KEYS[1], ARGV[1])
                 return redis.call('GET', KEYS[1])"""

    def _key(self, key, version):
        return self._name + b"\0" + super()._key(key, version)

    def get(self, key, default=None, version=None):
        data = self.node.get(self._key(key, version), freshness="linearizable")
        return default if data is None else _loads(data)

    def set(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        self._set(key, value, timeout, version)

    def add(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        return self._set(key, value, timeout, version, "NX") is not None

    def touch(self, key, timeout=DEFAULT_TIMEOUT, version=None):
        return bool(self._write("PEXPIRE", self._key(key, version), self._ttl_ms(timeout)))

    def delete(self, key, version=None):
        return bool(self._write("DEL", self._key(key, version)))

    def clear(self):
        self.get("")  # A linearizable read ensures that this node has all keys.
        pattern, cursor = re.sub(rb"(\W)", rb"\\\1", self._name) + b"\0*", None
        while cursor != b"0":
            cursor, keys = self.node._port.call("SCAN", cursor or 0, "MATCH", pattern, "COUNT", 1000)
            if keys:
                self._write("DEL", *keys)

    def _set(self, key, value, timeout, version, *condition):
        expiry = ("PX", ttl) if (ttl := self._ttl_ms(timeout)) > 0 else ("PXAT", 1)
        return self._write("SET", self._key(key, version), _dumps(value), *expiry, *condition)

    def _add_to(self, key, delta):
        total = self._write("EVAL", self._ADD_TO, 1, key, delta)
        return None if total is None else int(total)

    def _write(self, *words):
        is_durable = self._options.get("default_ack") in ("disk", "quorum-durable")
        return self.node._port.with_ack("quorum-durable" if is_durable else "quorum").call(*words)


class SessionStore(cache_sessions.SessionStore):
    """A session store that lets errors propagate. Django's own store treats any error as a missing session, and so
    would log users out during an outage."""

    def load(self):
        if (data := self._cache.get(self.cache_key)) is None:
            self._session_key = None
        return data or {}

    async def aload(self):
        return await in_executor(self.load)
