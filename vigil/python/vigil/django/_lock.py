"""The lock of django-redis, which is that of redis-py, on top of vigil.Lock."""

from __future__ import annotations

import contextlib
import math
import threading
import types
import typing

from .._errors import AbortedError, NotFoundError, UnavailableError
from .._lock import Lock
from .._node import Node
from .._port import fields
from .._waiting import now

try:  # A site that comes from django-redis catches these.
    from redis.exceptions import LockError as _RedisLockError, LockNotOwnedError as _RedisLockNotOwnedError
except ImportError:
    _RedisLockError = _RedisLockNotOwnedError = ValueError

_OUTAGE_SECONDS = 5  # How long a waiter bears an outage before it raises. That is several failovers.


class LockError(AbortedError, _RedisLockError):
    """The lock was not acquired in time, or the call needs a lock that this object has not acquired."""


class LockNotOwnedError(LockError, _RedisLockNotOwnedError):
    """The lock has expired, or was lost."""


class _Holding:
    """One acquisition, which a timer releases at its deadline. Thread-safe."""

    def __init__(self, lock: Lock) -> None:
        self._lock, self._mutex = lock, threading.Lock()
        self._timer: threading.Timer | None = None
        self.deadline = math.inf

    def is_held(self) -> bool:
        return self._lock.held and now() < self.deadline

    def hold_until(self, deadline: float) -> bool:
        """Returns False if the lock is no longer held."""
        with self._mutex:
            if not self.is_held():
                return False
            self._cancel_timer()
            self.deadline = deadline
            self._timer = threading.Timer(min(deadline - now(), threading.TIMEOUT_MAX), self._expire, [deadline])
            self._timer.daemon = True
            self._timer.start()
            return True

    def release(self) -> bool:
        """Returns whether the lock was held until now."""
        with self._mutex:
            self._cancel_timer()
            was_held = self.is_held()
            return self._lock.release() and was_held

    def _expire(self, deadline: float) -> None:
        with self._mutex:
            if deadline == self.deadline:
                self._lock.release()

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()


class CacheLock:
    """The result of a backend's lock(). It is held until release(), or for `timeout` seconds if that is not None.
    A thread renews it meanwhile, so the lock of a process that has died is free after `ttl`. In an outage the calls
    raise vigil.Error. Threads may share the object; with `thread_local`, each has its own acquisition."""

    def __init__(self, node: Node, name: bytes, ttl: float, timeout: float | None, blocking: bool,
                 blocking_timeout: float | None, thread_local: bool) -> None:
        self._node, self._name, self._ttl = node, name, ttl
        self.timeout, self.blocking, self.blocking_timeout = timeout and float(timeout), blocking, blocking_timeout
        self._local: typing.Any = threading.local() if thread_local else types.SimpleNamespace()

    def acquire(self, sleep: float | None = None, blocking: bool | None = None,
                blocking_timeout: float | None = None) -> bool:
        """Returns False if somebody else holds the lock after the wait. The arguments override those of lock()."""
        wait = self.blocking_timeout if blocking_timeout is None else blocking_timeout
        if not (self.blocking if blocking is None else blocking):
            wait = 0
        end = math.inf if wait is None else now() + float(wait)
        self._node._caches.await_group()
        while not self._acquire_within(min(max(end - now(), 0), _OUTAGE_SECONDS)):
            if now() >= end:
                return False
        return True

    def _acquire_within(self, seconds: float) -> bool:
        lock = Lock(self._node, self._name, ttl=self._ttl, wait=seconds)
        try:
            if not lock.acquire():
                return False
        except UnavailableError:
            # A new group grants no lock while a holder in the previous group may still run. That is no outage, and
            # the master answers. In an outage this call raises, too.
            self.locked()
            return False
        holding = _Holding(lock)
        if self.timeout and not holding.hold_until(now() + self.timeout):
            holding.release()
            return False
        self._local.holding = holding
        return True

    def release(self) -> None:
        holding, self._local.holding = self._holding(), None
        if not holding.release():
            raise LockNotOwnedError("cannot release a lock that has expired or was lost")

    def locked(self) -> bool:
        """Whether anybody holds the lock."""
        with contextlib.suppress(NotFoundError):
            return bool(fields(self._node._port.call("LOCK.STATUS", self._name))["holder"])
        return False

    def owned(self) -> bool:
        holding = getattr(self._local, "holding", None)
        return holding is not None and holding.is_held()

    def extend(self, additional_time: float, replace_ttl: bool = False) -> bool:
        holding = self._holding()
        if not self.timeout:
            raise LockError("cannot extend a lock that has no timeout")
        if not holding.hold_until((now() if replace_ttl else holding.deadline) + float(additional_time)):
            raise LockNotOwnedError("cannot extend a lock that has expired or was lost")
        return True

    def reacquire(self) -> bool:
        """Begins the timeout anew."""
        return self.extend(self.timeout or 0, replace_ttl=True)

    def __enter__(self) -> CacheLock:
        if not self.acquire():
            raise LockError("somebody else holds the lock")
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def _holding(self) -> _Holding:
        holding: _Holding | None = getattr(self._local, "holding", None)
        if holding is None:
            raise LockError("the lock has not been acquired")
        return holding
