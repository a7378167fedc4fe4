"""Cache backends and a session engine for Django. docs/python.md has the settings.

LOCATION names the cache. OPTIONS are those of vigil.Node, which is always shared.
"""

from __future__ import annotations

import contextlib
import hashlib
import inspect
import logging
import math
import pickle
import re
import traceback
import types
import typing
import warnings

from django.conf import settings
from django.contrib.sessions.backends import cache as cache_sessions
from django.core import checks
from django.core.cache.backends.base import DEFAULT_TIMEOUT, BaseCache

from . import _cache, _job
from ._arguments import to_ms, to_seconds
from ._errors import (Error, InvalidArgumentError, OutcomeUnknownError, PermissionDeniedError, ResourceExhaustedError,
                      UnavailableError, error_of, is_transient)
from ._journal import OF_CACHE, OF_KEY
from ._local_copy import DEFAULT_MAX_STALENESS
from ._node import Node
from ._waiting import in_executor

__all__ = ["Cache", "DurableCache", "IncrementError", "SessionStore"]

_OPEN_SECONDS = 2  # How long a worker waits for the host process to start, before serving without it.
_WRITE_SECONDS = 5  # How long a write waits for a new host, and for a new master. That is several failovers.
# With FAIL_OPEN, how long add, incr, touch and, with peers, all writes wait. A failover may take down_after plus this.
_FAILOVER_SECONDS = 2
# The limits of one request. A larger batch would delay the other workers' requests.
_BATCH_KEYS_MAX, _BATCH_BYTES_MAX = 1000, 4 << 20
_KEY_BYTES_MAX = 65_000  # By default a node accepts 64 KiB, including the name of the cache.
# Django sets these keys, of cache_page and of {% cache %}, only after a miss. So such a set invalidates nothing,
# and its page need not wait for a group to form or to fail over.
_PAGE_PREFIXES = "views.decorators.cache.", "template.cache."
_PAGE_MODULES = "django.middleware.cache", "django.templatetags.cache"
_NOT_STORED = InvalidArgumentError, ResourceExhaustedError  # After these errors of a set, a delete can succeed.
_ADVICE = "Check that this machine's host runs and reaches the other machines. See also FAIL_OPEN in docs/python.md"
_MISSING = object()
_log = logging.getLogger("vigil")
# Django makes a backend for each thread and task, so the nodes are kept here, by their options.
_nodes: dict[str, Node] = {}
_logged_refusals: set[str] = set()


def _dumps(value):
    """An integer is stored as its digits, so that the node can add to it."""
    return b"%d" % value if type(value) is int else pickle.dumps(value, pickle.HIGHEST_PROTOCOL)


def _loads(data):
    return pickle.loads(data) if data.startswith(pickle.PROTO) else int(data)


# The codec of get_or_set. Each value is in a tuple, because vigil.Cache takes None for "not found".
_IN_TUPLE = types.SimpleNamespace(dumps=lambda boxed: _dumps(*boxed), loads=lambda data: (_loads(data),))


class _Load:
    """The loader of one get_or_set."""

    def __init__(self, default, ttl_ms):
        self._default, self._ttl_ms = default, ttl_ms
        self._entry, self._has_begun = None, False

    def __call__(self):
        self._has_begun = True
        self._entry = _cache.CacheEntry((self._default() if callable(self._default) else self._default,),
                                        self._ttl_ms / 1000)
        return self._entry

    def value(self):
        """Returns the default without caching it."""
        return (self._entry or self()).value[0]

    def value_despite(self, error):
        """Returns the default if the cache has failed, or another caller's load has failed or taken too long."""
        if self._has_begun and self._entry is None:
            raise error  # The default itself has raised the error.
        return self.value()


class _AwaitedLoads(_cache.Cache):
    """The cache of get_or_set. After a miss it waits until the other machines have the value, as after a set."""

    def get_many(self, keys, loader):
        self._node._caches.await_group()  # A new node would keep the value for itself.
        values = super().get_many(keys, loader)
        self._await_others(*keys)
        return values

    async def get_many_async(self, keys, loader):
        await in_executor(self._node._caches.await_group)
        values = await super().get_many_async(keys, loader)
        await in_executor(self._await_others, *keys)
        return values

    def _await_others(self, key):
        caches = self._node._caches
        with contextlib.suppress(Error):  # In an outage this machine caches the value alone.
            caches.update(self._name, key, ("EXISTS",), caches.host_seconds)


def _is_page_fill(key):
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return str(key).startswith(_PAGE_PREFIXES) and any(
        frame.f_globals.get("__name__") in _PAGE_MODULES for frame, _ in traceback.walk_stack(inspect.currentframe()))


def _batches(items):
    batch, size = [], 0
    for item in items:
        batch.append(item)
        if (size := size + sum(map(len, item))) >= _BATCH_BYTES_MAX or len(batch) == _BATCH_KEYS_MAX:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch


@checks.register(checks.Tags.caches)
def _check_sessions(**_):
    engines = __name__, "django.contrib.sessions.backends.cache", "django.contrib.sessions.backends.cached_db"
    if not settings.configured or settings.SESSION_ENGINE not in engines:
        return []
    if settings.CACHES.get(settings.SESSION_CACHE_ALIAS, {}).get("BACKEND") != "vigil.django.Cache":
        return []
    return [checks.Warning("Sessions are cached in vigil.django.Cache, so they can outlast a logout in an outage.",
                           hint="Keep them only in the database, or in vigil.django.DurableCache.", id="vigil.W001")]


class IncrementError(Error, ValueError):
    """With FAIL_OPEN, incr or decr has failed in an outage. Callers that catch ValueError treat the counter as missing."""

    def __init__(self, cause: Error):
        super().__init__(cause)
        self.code, self.may_have_been_applied = cause.code, cause.may_have_been_applied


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
            # Django runs the check only if this module was imported early, as through INSTALLED_APPS.
            for warning in _check_sessions():
                if not warning.is_silenced():
                    warnings.warn(f"{warning.msg} {warning.hint}", RuntimeWarning)
            opened = Node(**self._options)
            try:
                opened.connect(_OPEN_SECONDS).close()
            except UnavailableError as error:
                opened._caches.note_host_down(error)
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
    # synchronous versions, and so would be neither atomic nor batched.
    async def aincr(self, key, delta=1, version=None):
        return await in_executor(self.incr, key, delta, version)

    async def aget_many(self, keys, version=None):
        return await in_executor(self.get_many, keys, version)

    async def adelete_many(self, keys, version=None):
        return await in_executor(self.delete_many, keys, version)

    async def aset_many(self, data, timeout=DEFAULT_TIMEOUT, version=None):
        return await in_executor(self.set_many, data, timeout, version)


class Cache(_Backend):
    """A cache backend whose entries are evicted at max_memory. In an outage reads and cached pages go on, but a write
    raises vigil.Error, because the other machines may still serve the old value. FAIL_OPEN lets most writes return."""

    def __init__(self, location: str, params: dict[str, typing.Any]):
        super().__init__(location, params)
        self._max_staleness = float(to_seconds(params.get("MAX_STALENESS", DEFAULT_MAX_STALENESS)))
        if not self._max_staleness >= 3:
            raise InvalidArgumentError(f"MAX_STALENESS is {self._max_staleness}; allowed: 3 seconds or more")
        self._fails_open = params.get("FAIL_OPEN", False)
        if not isinstance(self._fails_open, bool):  # A "false" from the environment would count as true.
            raise InvalidArgumentError(f"FAIL_OPEN is {self._fails_open!r}; allowed: True or False")
        has_group = self._options.get("peers") or self._options.get("registry")
        if self._fails_open and has_group and not self._options["shared"]:
            raise InvalidArgumentError('with peers or a registry, FAIL_OPEN needs a shared node; remove "shared" from OPTIONS')

    def get(self, key, default=None, version=None):
        if (caches := self._reader()) is None:
            return default
        data = caches.read(self._name, self._key(key, version), self._max_staleness, counts_miss=True)
        return self._decode(key, data, default)

    def get_many(self, keys, version=None):
        if (caches := self._reader()) is None:
            return {}
        names, found = {key: self._key(key, version) for key in keys}, {}
        for batch in _batches(zip(names.values())):
            found.update(caches.read_many(self._name, [name for name, in batch], self._max_staleness,
                                          counts_miss=True))
        return {key: value for key, name in names.items()
                if (value := self._decode(key, found.get(name), _MISSING)) is not _MISSING}

    def set(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        if not _is_page_fill(key):
            self._set_many({key: value}, timeout, version, invalidates=True)
            return
        try:
            self._set_many({key: value}, timeout, version, invalidates=False)
        except Error as error:
            _log.warning("a page is not cached: %s", error)

    def set_many(self, data, timeout=DEFAULT_TIMEOUT, version=None):
        return self._set_many(data, timeout, version, invalidates=True)

    def _set_many(self, data, timeout, version, invalidates):
        if (ttl := self._ttl_ms(timeout)) == 0:
            self._write(OF_KEY, [(self._key(key, version),) for key in data], invalidates=invalidates)
            return []
        items = [(self._key(key, version), _dumps(value)) for key, value in data.items()]
        replies = self._write(b"CACHE.SET", items, "TTL", ttl, invalidates=invalidates)
        if invalidates:
            self._write(OF_KEY, [item[:1] for item, reply in zip(items, replies) if isinstance(reply, _NOT_STORED)])
        return [key for key, reply in zip(data, replies) if reply != b"OK"]

    def delete(self, key, version=None):
        return self._write(b"CACHE.UPDATE", [(self._key(key, version),)], "DELETE") == [1]

    def delete_many(self, keys, version=None):
        self._write(OF_KEY, [(self._key(key, version),) for key in keys])

    def clear(self):
        self._write(OF_CACHE, [()])

    def add(self, key, value, timeout=DEFAULT_TIMEOUT, version=None):
        reply = self._update(self._key(key, version), "ADD", self._ttl_ms(timeout), _dumps(value))
        if isinstance(reply, Error) and str(key).startswith(cache_sessions.KEY_PREFIX):
            raise reply  # After False, Django would try 10,000 other session keys.
        return self._was_applied(reply)

    def touch(self, key, timeout=DEFAULT_TIMEOUT, version=None):
        return self._was_applied(self._update(self._key(key, version), "TOUCH", self._ttl_ms(timeout)))

    def get_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        """Loads the default as vigil.Cache does, so a write of the key meanwhile keeps the default out of the cache."""
        load = _Load(default, self._ttl_ms(timeout))
        if (cache := self._loading_cache()) is None:
            return load.value()
        try:
            return cache.get(self._key(key, version), load)[0]
        except Error as error:
            return load.value_despite(error)

    async def aget_or_set(self, key, default, timeout=DEFAULT_TIMEOUT, version=None):
        load = _Load(default, self._ttl_ms(timeout))
        if (cache := await in_executor(self._loading_cache)) is None:  # The first use opens the node.
            return load.value()
        try:
            return (await cache.get_async(self._key(key, version), load))[0]
        except Error as error:
            return load.value_despite(error)

    def _key(self, key, version):
        """Hashes a key that the node would refuse, because a visitor may have chosen it."""
        name = super()._key(key, version)
        return name if len(name) <= _KEY_BYTES_MAX else b"\xff" + hashlib.sha256(name).digest()

    def _reader(self):
        """Returns the node's CacheClient, or None if the node's directory is refused. Each read is then a miss."""
        try:
            return self.node._caches
        except PermissionDeniedError as error:
            if str(error) not in _logged_refusals:
                _logged_refusals.add(str(error))
                _log.error("each read of the cache is a miss: %s", error)
            return None

    def _loading_cache(self):
        if self._reader() is None:
            return None
        # Sites rely on all callers of get_or_set getting one value, such as a random token.
        return _AwaitedLoads(self.node, self._name, once_per_group=True, max_staleness=self._max_staleness,
                             codec=_IN_TUPLE)

    def _add_to(self, key, delta):
        if isinstance(total := self._update(key, "INCRBY", delta), Error):
            raise IncrementError(total)
        return total

    def _await_node(self, seconds_if_open):
        """Waits for a node that is starting. Returns how long a write may then wait for the group."""
        caches = self.node._caches
        caches.await_group()
        if not self._fails_open:
            caches.await_host(_WRITE_SECONDS)
        return max(caches.host_seconds, seconds_if_open if self._fails_open else _WRITE_SECONDS)

    def _update(self, key, *words):
        """Returns the reply. With FAIL_OPEN, returns the Error in an outage."""
        try:
            return self.node._caches.update(self._name, key, words, self._await_node(_FAILOVER_SECONDS))
        except Error as error:
            if not is_transient(error) and not error.may_have_been_applied:
                raise
            if not self._fails_open:
                raise error_of(error.code, f"the cache's group has not confirmed the update. {_ADVICE}",
                               error.may_have_been_applied) from error
            _log.warning("the update of %r has failed: %s", key, error)
            return error

    def _write(self, verb, items, *options, invalidates=True):
        """Returns the replies of CacheClient.write(). An outage costs only one time-out, even with several batches."""
        if not items:
            return []
        caches, replies = self.node._caches, []
        errors: list[Error] = []
        patience = self._await_node(_FAILOVER_SECONDS * caches.has_peers) if invalidates else caches.host_seconds
        for batch in _batches(items):
            seconds = 0.001 if any(error.may_have_been_applied for error in errors) else patience
            replies += caches.write(verb, self._name, batch, seconds, options)
            errors += [reply for reply in replies[-len(batch):] if isinstance(reply, Error)]
        for error in errors:
            if verb == b"CACHE.SET" and isinstance(error, _NOT_STORED):
                continue
            if isinstance(error, InvalidArgumentError):
                raise error
            if invalidates and not self._fails_open:
                raise OutcomeUnknownError(
                    "the cache's group has not confirmed the write, so other machines may still serve the old value. "
                    f"If this machine stays, it delivers an invalidation later. {_ADVICE}") from error
        if errors and invalidates and self._fails_open and caches.has_peers:
            _job.deliver_before_exit(caches.journal)
        if errors:
            _log.warning("failed writes are kept as invalidations (%d of this call): %s", len(errors), errors[0])
        return replies

    @staticmethod
    def _was_applied(reply):
        if isinstance(reply, Error) and reply.may_have_been_applied:
            raise reply  # False would claim that nothing was changed.
        return reply == 1

    @staticmethod
    def _decode(key, data, default):
        try:
            return default if data is None else _loads(data)
        except Exception as error:  # A deployment may have removed the pickled value's class.
            _log.warning("the cached value of %r cannot be read: %r", key, error)
            return default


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
        # The group's default waits for a quorum, except in the available mode. There a named quorum is refused.
        ack = self._options.get("default_ack", "default")
        is_available = self._options.get("failover_mode") == "available" or "takeover_after" in self._options
        if ack == "default" and not is_available:
            return self.node._port.call(*words)
        is_durable = ack in ("disk", "quorum-durable", "in-sync-durable")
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
