"""The backend whose entries are those of a vigil.Cache."""

from __future__ import annotations

import contextlib
import hashlib
import logging
import math
import typing

from django.core.cache.backends.base import DEFAULT_TIMEOUT
from django.utils.functional import Promise

from .. import _cache, _job
from .._arguments import Time, to_ms, to_seconds
from .._cache_client import CacheClient
from .._errors import (Error, FailedPreconditionError, InvalidArgumentError, OutcomeUnknownError,
                       PermissionDeniedError, ResourceExhaustedError, error_of, is_transient)
from .._journal import OF_CACHE, OF_KEY, OF_TAG
from .._local_copy import DEFAULT_MAX_STALENESS, staleness_option
from .._node import Node
from .._waiting import in_executor
from . import _pages, _stamps
from ._backend import Backend, Key, Timeout, Version
from ._guard import until_commit
from ._loads import Load
from ._options import has_password, has_table
from ._sessions import SessionRow, is_session
from ._values import MISSING, Item, batches, dumps, loads

Tags = typing.Iterable[object]

# How long a write waits for a new host, and for a new master. That is several ordinary failovers, and ends each wait
# within the five seconds that django.md allows it.
_WRITE_SECONDS = 4.5
# With FAIL_OPEN, how long add, incr, touch and, with peers, all writes wait. A failover may take down_after plus this.
_FAILOVER_SECONDS = 2
_KEY_BYTES_MAX = 65_000  # By default a node accepts 64 KiB, including the name of the cache.
_TAGS_MAX = 64  # CacheEntryOptions::kMaxTags
_NOT_STORED = InvalidArgumentError, ResourceExhaustedError  # After these errors of a set, a delete can succeed.
_ADVICE = ("Check that this machine's host runs, and reaches the registry and the other machines. Its log is "
           "host-log.txt in the socket_dir. See also FAIL_OPEN in docs/django.md")
_TEXTS = str, bytes, Promise
_log = logging.getLogger("vigil")
_logged_refusals: set[str] = set()


def _shortened(name: bytes) -> bytes:
    """Hashes a key or a tag that the node would refuse, because a visitor may have chosen it."""
    return name if len(name) <= _KEY_BYTES_MAX else b"\xff" + hashlib.sha256(name).digest()


def _flattened(arguments: typing.Iterable[object], *single: type) -> list[object]:
    """A list must not become one key or tag, whose invalidation would silently miss its entries. An argument of a type
    in `single` is one key all the same."""
    return [item for each in arguments
            for item in (each if isinstance(each, typing.Iterable) and not isinstance(each, _TEXTS + single) else [each])]


class IncrementError(Error, ValueError):
    """With FAIL_OPEN, incr, decr or incr_version has failed in an outage. Callers that catch ValueError treat the counter as missing."""

    def __init__(self, cause: Error):
        super().__init__(cause)
        self.code, self.may_have_been_applied = cause.code, cause.may_have_been_applied


class Cache(Backend):
    """A cache backend whose entries are evicted at max_memory. In an outage reads and cached pages go on, but a write
    raises vigil.Error, because the other machines may still serve the old value. FAIL_OPEN lets most writes return."""

    def __init__(self, location: str, params: dict[str, typing.Any]):
        if not isinstance(location, str) or has_password(location):
            raise InvalidArgumentError("LOCATION is the name of the cache, which metrics show. It must be one text "
                                       "without a password. If it is the address of Redis, remove it")
        super().__init__(location, params)
        staleness, self._max_staleness = params.get("MAX_STALENESS", DEFAULT_MAX_STALENESS), 0.0
        with contextlib.suppress(TypeError, ValueError):
            self._max_staleness = float(to_seconds(staleness))
        if not self._max_staleness >= 3:
            raise InvalidArgumentError(f"MAX_STALENESS is {staleness!r}; allowed: 3 seconds or more, as a number")
        self._fails_open = params.get("FAIL_OPEN", False)
        if not isinstance(self._fails_open, bool):  # A "false" from the environment would count as true.
            raise InvalidArgumentError(f"FAIL_OPEN is {self._fails_open!r}; allowed: True or False")
        self._has_table = has_table(self._options)
        has_group = self._options.get("peers") or self._options.get("registry")
        if self._fails_open and has_group and not self._options["shared"]:
            raise InvalidArgumentError('with peers or a registry, FAIL_OPEN needs a shared node; remove "shared" from OPTIONS')

    @property
    def node(self) -> Node:
        """The node of this backend, for locks, queues and vigil.Cache. The first use opens it."""
        node = super().node  # A DurableCache with the same options may have opened it.
        _stamps.add_node(node, self._name)
        return node

    def get(self, key: Key, default: object = None, version: Version = None) -> typing.Any:
        if session := self._session_row(key, version):
            return session.get(default)
        if (caches := self._reader()) is None:
            return default
        data = caches.read(self._name, self._key(key, version), self._max_staleness, counts_miss=True)
        value = self._decode(key, data, MISSING)
        if _pages.is_of_page(key):
            _pages.note_lookup(self.node, self._name, str(key), has_missed=value is MISSING)
        return default if value is MISSING else value

    def get_many(self, keys: typing.Iterable[Key], version: Version = None) -> dict[Key, typing.Any]:
        if (caches := self._reader()) is None:
            return {}
        (names, sessions), found = self._split(keys, version), {}
        for batch in batches(zip(names.values())):
            found.update(caches.read_many(self._name, [name for name, in batch], self._max_staleness,
                                          counts_miss=True))
        values = {key: self._decode(key, found.get(name), MISSING) for key, name in names.items()}
        values.update({key: session.get(MISSING) for key, session in sessions.items()})
        return {key: value for key, value in values.items() if value is not MISSING}

    def set(self, key: Key, value: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None, *,
            tags: Tags = ()) -> None:
        if not _pages.is_fill(str(key)):
            self.set_many({key: value}, timeout, version, tags=tags)
            return
        try:
            self._load(key, lambda: value, timeout, version, _pages.tag(str(key), value)).fill_page(self.node, str(key))
        except Error as error:
            _log.warning("a page is not cached: %s", error)

    async def aset(self, key: Key, value: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None, *,
                   tags: Tags = ()) -> None:
        await in_executor(self.set, key, value, timeout, version, tags=tags)

    def set_many(self, data: dict[Key, object], timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None, *,
                 tags: Tags = ()) -> list[Key]:
        ttl, tag_words = self._ttl_ms(timeout), [word for tag in self._entry_tags(tags) for word in ("TAG", tag)]
        names, sessions = self._split(data, version)
        for key, session in sessions.items():
            session.set(data[key], ttl)
        if ttl == 0:
            self._write(OF_KEY, list(zip(names.values())))
            return []
        items = [(name, dumps(data[key])) for key, name in names.items()]
        replies = self._write(b"CACHE.SET", items, "TTL", ttl, *tag_words)
        self._write(OF_KEY, [item[:1] for item, reply in zip(items, replies) if isinstance(reply, _NOT_STORED)])
        return [key for key, reply in zip(names, replies) if reply != b"OK"]

    def delete(self, key: Key, version: Version = None) -> bool:
        if session := self._session_row(key, version):
            return session.delete()
        try:
            return self._write(b"CACHE.UPDATE", [(self._key(key, version),)], "DELETE") == [1]
        except InvalidArgumentError:  # A master of version 0.8 refuses that for an entry with tags, such as a page.
            was_present = self.has_key(key, version)
            self.delete_many([key], version)
            return was_present

    def delete_many(self, keys: typing.Iterable[Key], version: Version = None) -> None:
        names, sessions = self._split(keys, version)
        for session in sessions.values():
            session.delete()
        self._write(OF_KEY, list(zip(names.values())))

    def delete_tags(self, *tags: object) -> None:
        """Discards the entries, of all versions, that have any of these tags. Each argument is a tag or a list of tags."""
        self._write(OF_TAG, list(zip(self._tags(_flattened(tags)))))

    async def adelete_tags(self, *tags: object) -> None:
        await in_executor(self.delete_tags, *tags)

    def clear(self) -> None:
        self._write(OF_CACHE, [()])

    def add(self, key: Key, value: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> bool:
        if session := self._session_row(key, version):
            return session.set(value, self._ttl_ms(timeout), "NX")
        reply = self._update(self._key(key, version), "ADD", self._ttl_ms(timeout), dumps(value))
        if isinstance(reply, Error) and str(key).startswith("django.contrib.sessions."):
            raise reply  # After False, Django would try 10,000 other session keys.
        return self._was_applied(reply)

    def touch(self, key: Key, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> bool:
        if session := self._session_row(key, version):
            return session.touch(self._ttl_ms(timeout))
        return self._was_applied(self._update(self._key(key, version), "TOUCH", self._ttl_ms(timeout)))

    def incr_version(self, key: Key, delta: int = 1, version: Version = None) -> int:
        """Raises vigil.FailedPreconditionError for an entry with tags. The node keeps only their hashes, so the new
        entry would lack them, and outlast delete_tags."""
        caches = self.node._caches
        if not self._session_row(key, version) and not caches.has_old_host():
            try:
                self._await_node(_FAILOVER_SECONDS)
                found = caches.ask("CACHE.PEEK", self._name, self._key(key, version), "COUNTTAGS",
                                   *staleness_option(self._max_staleness))
            except Error as error:
                raise IncrementError(error) if self._fails_open else error
            if found is not None and found[2] > 0:
                raise FailedPreconditionError(f"the entry {key!r} has tags, which another version would lose. Delete "
                                              "it, and set the new version with its tags")
        return typing.cast(int, super().incr_version(key, delta, version))

    async def aincr_version(self, key: Key, delta: int = 1, version: Version = None) -> int:
        return await in_executor(self.incr_version, key, delta, version)

    def get_or_set(self, key: Key, default: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None, *,
                   tags: Tags = ()) -> typing.Any:
        """Loads the default as vigil.Cache does, so a write of the key meanwhile keeps the default out of the cache."""
        load = self._load(key, default, timeout, version, tags)
        return load.get_or_set(self.node) if self._reader() else load.uncached()

    async def aget_or_set(self, key: Key, default: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None,
                          *, tags: Tags = ()) -> typing.Any:
        load = self._load(key, default, timeout, version, tags)
        # The first use opens the node.
        return await load.get_or_set_async(self.node) if await in_executor(self._reader) else load.uncached()

    @contextlib.contextmanager
    def guard_change(self, *keys: Key, tags: Tags = (), version: Version = None,
                     limit: Time = 60) -> typing.Iterator[None]:
        """Guards a change of the database as vigil.Cache.guard_change does, and deletes the keys and tags once the
        block has ended and the outermost atomic block has committed. After an exception or a rollback the guard stays
        open for its `limit`, in seconds. In an outage this raises vigil.Error before the block runs; with FAIL_OPEN
        the block runs without a guard."""
        names, tag_names = [self._key(key, version) for key in _flattened(keys, tuple)], self._tags(tags)
        cache = _cache.Cache(self.node, self._name, timeout=self._await_node(_FAILOVER_SECONDS))
        guard = cache.guard_change(*names, *map(cache.tag, tag_names), limit=limit)

        def delete() -> None:
            self._write(OF_KEY, list(zip(names)))
            self._write(OF_TAG, list(zip(tag_names)))

        with until_commit(guard, delete if self._fails_open else None):
            yield

    def _key(self, key: Key, version: Version) -> bytes:
        return _shortened(super()._key(key, version))

    def _tags(self, tags: Tags) -> list[bytes]:
        if isinstance(tags, _TEXTS):
            raise TypeError("tags must be a list of tags")
        return [_shortened(f"{self.key_prefix}:{tag}".encode(errors="surrogatepass")) for tag in dict.fromkeys(tags)]

    def _entry_tags(self, tags: Tags) -> list[bytes]:
        if len(names := self._tags(tags)) > _TAGS_MAX:
            raise InvalidArgumentError(f"the entry has {len(names)} tags; allowed: up to {_TAGS_MAX}")
        return names

    def _session_row(self, key: Key, version: Version) -> SessionRow | None:
        """Returns None unless `key` is that of a session, and the node has a table for it."""
        if not self._has_table or not is_session(key) or self.node._caches.has_old_host():
            return None
        return SessionRow(self.node, self._name, self._key(key, version))

    def _split(self, keys: typing.Iterable[Key], version: Version) -> tuple[dict[Key, bytes], dict[Key, SessionRow]]:
        """Returns the names of the entries among `keys`, and the rows of the sessions, each by its key."""
        rows = {key: self._session_row(key, version) for key in keys}
        return ({key: self._key(key, version) for key, row in rows.items() if not row},
                {key: row for key, row in rows.items() if row})

    def _load(self, key: Key, default: object, timeout: Timeout, version: Version, tags: Tags) -> Load:
        return Load(self._name, self._key(key, version), default, self._ttl_ms(timeout), self._entry_tags(tags),
                    self._max_staleness)

    def _left_ms(self, key: Key, version: Version) -> float:
        if session := self._session_row(key, version):
            return session.left_ms()
        if not self.has_key(key, version):
            return 0
        # Without a bound on its staleness, a copy is good until the entry expires.
        found = self.node._port.call("CACHE.PEEK", self._name, self._key(key, version), "MAXSTALENESS", to_ms(math.inf))
        return 0 if found is None else found[1]

    def _reader(self) -> CacheClient | None:
        """Returns the node's CacheClient, or None if the node's directory is refused. Each read is then a miss."""
        try:
            return self.node._caches
        except PermissionDeniedError as error:
            if str(error) not in _logged_refusals:
                _logged_refusals.add(str(error))
                _log.error("each read of the cache is a miss: %s", error)
            return None

    def _add_to(self, key: bytes, delta: int) -> int | None:
        if isinstance(total := self._update(key, "INCRBY", delta), Error):
            raise IncrementError(total)
        return total

    def _await_node(self, seconds_if_open: float) -> float:
        """Waits for a node that is starting. Returns how long a write may then wait for the group."""
        caches = self.node._caches
        caches.await_group()
        if not self._fails_open:
            caches.await_host(_WRITE_SECONDS)
        return max(caches.host_seconds, seconds_if_open if self._fails_open else _WRITE_SECONDS)

    def _update(self, key: bytes, *words: object) -> typing.Any:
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

    def _write(self, verb: bytes, items: typing.Sequence[Item], *options: object) -> list[typing.Any]:
        """Returns the replies of CacheClient.write(). An outage costs only one time-out, even with several batches."""
        if not items:
            return []
        caches, replies = self.node._caches, []
        errors: list[Error] = []
        patience = self._await_node(_FAILOVER_SECONDS * caches.has_peers)
        for batch in zip(items) if verb == OF_TAG else batches(items):  # The port takes one tag at a time.
            seconds = 0.001 if any(error.may_have_been_applied for error in errors) else patience
            replies += caches.write(verb, self._name, batch, seconds, options)
            errors += [reply for reply in replies[-len(batch):] if isinstance(reply, Error)]
        for error in errors:
            if verb == b"CACHE.SET" and isinstance(error, _NOT_STORED):
                continue
            if isinstance(error, InvalidArgumentError):
                raise error
            if not self._fails_open:
                raise OutcomeUnknownError(
                    "the cache's group has not confirmed the write, so other machines may still serve the old value. "
                    f"If this machine stays, it delivers an invalidation later. {_ADVICE}") from error
        if errors and self._fails_open and caches.has_peers:
            _job.deliver_before_exit(caches.journal)
        if errors:
            _log.warning("failed writes are kept as invalidations (%d of this call): %s", len(errors), errors[0])
        return replies

    @staticmethod
    def _was_applied(reply: object) -> bool:
        if isinstance(reply, Error) and reply.may_have_been_applied:
            raise reply  # False would claim that nothing was changed.
        return reply == 1

    @staticmethod
    def _decode(key: Key, data: bytes | None, default: object) -> typing.Any:
        try:
            return default if data is None else loads(data)
        except Exception as error:  # A deployment may have removed the pickled value's class.
            _log.warning("the cached value of %r cannot be read: %r", key, error)
            return default
