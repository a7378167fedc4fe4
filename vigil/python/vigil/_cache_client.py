"""The state that all caches of one node share in this process."""

from __future__ import annotations

import contextlib
import logging
import math
import threading
import time
import typing
import weakref

from ._arguments import to_ms
from ._errors import ClosedError, Error, InvalidArgumentError, PermissionDeniedError, error_of, is_transient
from ._journal import OF_KEY, Invalidation, Journal
from ._local_copy import LocalCopy
from ._port import HOST_DOWN, REPLY_SECONDS, WORD_BYTES_MAX, NoHostError, Port
from ._waiting import BACK_OFF_SECONDS, When, now

_log = logging.getLogger("vigil")
_JOIN_SECONDS = 4.5  # A new node joins or founds its group within the time of a failover, unless there is an outage.


class CacheClient:
    """Sends cache commands to the node. Thread-safe.

    The journal owns a failed write. The host appends a write that the group has not confirmed, and this process
    appends a write that the host has not answered. The host then counts as down: no call waits for it, and each read
    is a miss, until a thread has reconnected and the host has replayed the journal."""

    def __init__(self, port: Port, journal: Journal, copy_bytes: int, host_seconds: float):
        self.port, self.host_seconds, self.has_peers = port, host_seconds, journal.kind == "peers"
        self._copy = LocalCopy(port, copy_bytes)
        # Detects reentry: while the copy's mutex is held, only a signal handler can find this flag set.
        self._is_reading = False
        # Weak references to the redis-py pipelines that contain invalidations, and may be executed at any time.
        self._pipelines: list[typing.Callable[[], typing.Any]] = []
        self._mutex = threading.RLock()  # Guards the journal, and the changes of _is_host_down.
        self.journal, self._is_host_down = journal, False
        self._host_down_since = 0.0
        self._has_new_host = False
        self._joining_since: float | None = None  # Set while a host that was starting counts as down.

    def close(self) -> None:
        self.port.close()
        with self._mutex:
            self.journal.release()
        with self._copy.mutex:
            if not self._is_reading:
                self._copy.disconnect()

    def may_ask(self) -> bool:
        if self.port.is_closed:
            raise ClosedError("the node is closed")
        return not self._is_host_down

    def has_old_host(self) -> bool:
        """Whether the host still runs version 0.8, which knows neither guards nor the option LAG."""
        if not self._has_new_host and self.may_ask():
            with contextlib.suppress(Error), contextlib.closing(self.port.take(self.host_seconds)) as connection:
                if b"vigil_version:0.8." in connection.call("INFO", "server", seconds=self.host_seconds):
                    return True
                self._has_new_host = True
        return False

    # --- Reads

    def read(self, cache: bytes, key: bytes, max_staleness: float, *, waits: bool = True,
             counts_miss: bool = False) -> bytes | None:
        """Returns a fresh value, or None. If `waits` is false, reads only this process' local copy."""
        if not self._is_reading and not self._pipelines:
            with self._copy.mutex:
                if self.may_ask() and (value := self._copy.find(cache, key, max_staleness)) is not None:
                    return value
        return self.read_many(cache, [key], max_staleness, counts_miss).get(key) if waits else None

    def read_many(self, cache: bytes, keys: typing.Sequence[bytes], max_staleness: float,
                  counts_miss: bool) -> dict[bytes, bytes]:
        """Returns the fresh values, with at most one request."""
        copy = self._copy
        with copy.mutex:
            if not self.may_ask() or self._is_reading:
                return {}
            if self._pipelines:
                self._pipelines = [each for each in self._pipelines if len(each() or ()) > 0]
                copy.drop()
            try:
                self._is_reading = True
                found = {key: value for key in keys if (value := copy.find(cache, key, max_staleness)) is not None}
                if missing := [key for key in keys if key not in found]:
                    found.update(copy.fetch(cache, missing, max_staleness, self.host_seconds))
                copy.misses[cache] += len(keys) - len(found) if counts_miss else 0
                return found
            except (*HOST_DOWN, PermissionDeniedError) as error:
                copy.disconnect()
                self.note_host_down(error)
                return {}
            finally:
                self._is_reading = False

    def ask(self, *words: object) -> typing.Any:
        """Sends a command that the host answers without its group."""
        if not self.may_ask():
            raise NoHostError("the node's host is away")
        try:
            connection = self.port.take(self.host_seconds)
            try:
                return connection.call(*words, seconds=self.host_seconds)
            finally:
                self.port.release(connection)
        except HOST_DOWN as error:
            self.note_host_down(error)
            raise

    def report_counts(self, cache: bytes) -> None:
        with self._copy.mutex:
            hits, misses = self._copy.hits.pop(cache, 0), self._copy.misses.pop(cache, 0)
        self.port.call("CACHE.PEEK", cache, "", "HITS", hits, "MISSES", misses)

    # --- Writes

    def await_group(self, seconds: float = math.inf) -> None:
        """Waits for a new node with peers to join its group. Its journal keeps nothing safely, because it may be that
        of a job whose container is about to end."""
        if (since := self._joining_since or self.journal.joining_since()) is None:
            return
        if not self.journal.has_host():  # This starts one.
            self.note_host_down(NoHostError("the node has no host"))
        has_joined = When(lambda: self.may_ask() and self.journal.joining_since() is None)
        has_joined.wait(min(seconds, _JOIN_SECONDS - max(time.time() - since, 0)))

    def await_host(self, seconds: float) -> None:
        """Waits for a host that restarts or has stalled, until it has been down for `seconds`."""
        if self.may_ask():
            try:
                self.port.release(self.port.take(self.host_seconds))
            except NoHostError as error:
                self.note_host_down(error)
        if not self.may_ask():
            When(self.may_ask).wait(self._host_down_since + seconds - now())

    def write(self, verb: bytes, cache: bytes, items: typing.Sequence[tuple[bytes, ...]], seconds: float,
              options: typing.Sequence[object] = (), ack: object = None) -> list[typing.Any]:
        """Runs the command `verb` with the arguments in each of `items`. Returns a reply for each item. That reply is
        an Error if the write is kept as an invalidation, or if its arguments are invalid. Raises if the writes can be
        neither delivered nor kept."""
        fits = [max(map(len, item), default=0) <= WORD_BYTES_MAX for item in items]
        if not all(fits):  # Such an item cannot be sent, but the old value of its key must go.
            keys = [item[:1] for item, fit in zip(items, fits) if not fit and len(item[0]) <= WORD_BYTES_MAX]
            self.write(OF_KEY, cache, keys, seconds, ack=ack)
            rest = iter(self.write(verb, cache, [item for item, fit in zip(items, fits) if fit], seconds, options, ack))
            return [next(rest) if fit else InvalidArgumentError("the key or the value exceeds 64 MiB") for fit in fits]
        if not items:
            return []
        is_set = verb == b"CACHE.SET"
        invalidations = [(OF_KEY if is_set or verb == b"CACHE.UPDATE" else verb, cache, *item[:1]) for item in items]
        try:
            with self._mutex:
                if not self.may_ask():
                    return self._keep(invalidations, is_set, NoHostError("the node's host is away"))
            try:
                return self._send(verb, cache, items, seconds, options, ack)
            except (ClosedError, PermissionDeniedError):
                raise
            except Error as error:
                return self._keep(invalidations, is_set, error)
            except BaseException:
                self.keep_if_possible(invalidations, NoHostError("a write was interrupted"), is_set)
                raise
        finally:
            self.drop(invalidations)

    def write_in(self, pipeline: typing.Any, invalidation: Invalidation) -> None:
        self.port.call(*invalidation, pipeline=pipeline)
        with self._copy.mutex:
            self._pipelines = [*(each for each in self._pipelines if len(each() or ()) > 0), weakref.ref(pipeline)]

    def update(self, cache: bytes, key: bytes, words: typing.Sequence[object], seconds: float) -> typing.Any:
        """Sends a CACHE.UPDATE that is not kept if it fails."""
        if not self.may_ask():
            raise NoHostError("the node's host is away")
        try:
            [reply] = self._send(b"CACHE.UPDATE", cache, [(key,)], seconds, words, None)
        except HOST_DOWN as error:
            self.note_host_down(error)
            raise
        finally:
            self.drop([(OF_KEY, cache, key)])
        if isinstance(reply, Error):
            raise reply
        return reply

    def _send(self, verb, cache, items, seconds, options, ack):
        """Returns the replies. Raises an error after which the host's journal may lack a write."""
        port, replies = self.port if ack is None else self.port.with_ack(ack), []
        connection = port.take(self.host_seconds)
        try:
            for reply in connection.call_for_each(verb, cache, items, (*options, "TIMEOUT", to_ms(seconds)),
                                                  seconds + self.host_seconds):
                if isinstance(reply, Error) and not isinstance(reply, InvalidArgumentError) and not is_transient(reply):
                    raise reply
                replies.append(reply)
            return replies
        finally:
            port.release(connection)

    def drop(self, invalidations: typing.Sequence[Invalidation]) -> None:
        """Applies `invalidations` to the local copy now. The host's own notification uses another connection, and so
        may arrive later."""
        with self._copy.mutex:
            for verb, *names in invalidations:
                if verb == OF_KEY:
                    self._copy.drop(b"\0".join(names))
                else:
                    self._copy.drop()

    # --- While the host is down

    def note_host_down(self, error: Error) -> None:
        with self._mutex:
            self._has_new_host = False  # A worker of version 0.8 may start the next host.
            if not self._is_host_down:
                with contextlib.suppress(RuntimeError):  # The interpreter is exiting, or cannot start a thread now.
                    threading.Thread(target=self._reconnect, args=[str(error)], name="vigil-reconnect",
                                     daemon=True).start()
                    self._host_down_since = now()
                    self._is_host_down, self._joining_since = True, self.journal.joining_since()

    def keep_if_possible(self, invalidations: typing.Sequence[Invalidation], error: Error, are_sets: bool = False) -> None:
        with contextlib.suppress(Error):
            self._keep(invalidations, are_sets, error)

    def _keep(self, invalidations, are_sets, error):
        with self._mutex:
            self.note_host_down(error)
            try:
                self.journal.append(invalidations, are_sets)
            except OSError as failure:
                if not are_sets or not isinstance(failure, FileNotFoundError):
                    raise error_of(error.code, f"{error}; the write cannot be kept for later either: {failure}",
                                   error.may_have_been_applied) from None
                # The directory has vanished under a running site, whose cached pages must not fail.
                self.journal.forgotten_sets += len(invalidations)
            if self.port.is_closed or not self._is_host_down:  # No thread will release the file.
                self.journal.release()
        return [error] * len(invalidations)

    def _reconnect(self, reason):
        # Log on this thread, because other threads may hold a mutex and a log handler may use a cache.
        _log.warning("the caches work without the node's host for now: %s", reason)
        is_back = has_warned = False
        while not is_back and not self.port.is_closed:
            with contextlib.suppress(Error), contextlib.closing(self.port.take(1)) as connection:
                connection.call("PING", seconds=REPLY_SECONDS)
                is_back = self.journal.is_replayed() and self._hand_over()
            with self._mutex:
                forgotten, self.journal.forgotten_sets = self.journal.forgotten_sets, 0
            if forgotten:
                _log.warning("%d failed sets are forgotten, because the journal is full or its directory is gone", forgotten)
            if self.journal.fallback_error and not has_warned:
                has_warned = True
                _log.warning("a reboot would lose the writes that the journal keeps (%s). Make that path writable, "
                             "or put the node's directory on a disk", self.journal.fallback_error)
            time.sleep(0 if is_back else BACK_OFF_SECONDS)

    def _hand_over(self):
        """Lets the host replay the journal. Writers wait briefly, because otherwise there might always be more lines."""
        with self._mutex:
            self.journal.release()
            if When(self.journal.is_replayed).wait(self.host_seconds / 2):
                self._is_host_down, self._joining_since = False, None
            return not self._is_host_down
