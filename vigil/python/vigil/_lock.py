"""A lock for a whole group, and leader election."""

from __future__ import annotations

import asyncio
import functools
import math
import os
import socket
import threading
import time
import typing
import weakref

from ._arguments import Bytes, Time, to_bytes, to_ms, to_seconds
from ._errors import AbortedError, DeadlineExceededError, Error, is_transient
from ._lease import Lease
from ._node import Node
from ._port import fields
from ._waiting import BACK_OFF_SECONDS, When, in_executor, now, on_own_thread, refuse_coroutine

_Result = typing.TypeVar("_Result")


class _Exit:
    """A descriptor that implements Lock.__exit__.

    A signal handler can raise an exception before the first line of __exit__, which would leave the lock renewing
    forever. But a `with` statement keeps the bound __exit__ object alive exactly as long as its block runs. So the
    renewals hold a weak reference to that object, and stop when the object is gone.
    """

    def __get__(self, lock: Lock | None, _: object = None) -> typing.Callable[..., None]:
        if lock is None:
            return Lock._exit
        method = functools.partial(Lock._exit, lock)
        lock._next_block = weakref.ref(method)
        return method


class Lock:
    """A lock that at most one caller in the group holds. A thread renews it. If the holder dies, the next waiter
    gets the lock after about `ttl`. `wait` is how long to wait for the lock, or None to wait forever.

    Each thread or task needs its own Lock object. The lock is not reentrant.
    """

    def __init__(self, node: Node, name: Bytes, *, ttl: Time = 10, wait: Time | None = None):
        self._node, self._name, self._ttl, self._wait = node, to_bytes(name), ttl, wait
        self._in_use = threading.Lock()
        self._lease: Lease | None = None
        self._ticket = b""
        self._next_block: typing.Callable[[], object] = lambda: None
        self.token = 0  # the fencing token: greater than that of every earlier holder

    @property
    def held(self) -> bool:
        """Whether the lock is held. Turns false before anybody else can get the lock, and stays false until the
        next acquire()."""
        lease = self._lease
        return lease is not None and lease.is_valid()

    def acquire(self, stop: threading.Event | None = None) -> bool:
        """Returns False if somebody else still holds the lock after the wait, or `stop` is set."""
        if not self._in_use.acquire(blocking=False):
            raise RuntimeError("this Lock object is in use; make one for each thread or task")
        try:
            end = math.inf if self._wait is None else now() + to_seconds(self._wait)
            while not (stop and stop.is_set()):
                try:
                    return self._ask(max(end - now(), 0), stop)
                except Error as error:
                    if not is_transient(error) or now() >= end:
                        raise
                time.sleep(BACK_OFF_SECONDS)
            return False
        except BaseException:  # Includes exceptions from signal handlers, and gevent's Timeout.
            self._release()
            raise
        finally:
            if self._lease is None:
                self._in_use.release()

    def _ask(self, wait, stop):
        sent = now()
        reply = self._node._port.call(
            "LOCK.ACQUIRE", self._name, "TTL", to_ms(self._ttl), "WAIT", to_ms(wait),
            "HOLDER", f"{socket.gethostname()}/{os.getpid()}",
            wait=wait + to_seconds(self._ttl), stop=stop)  # Detecting a dead holder takes one more ttl.
        if reply is None:
            return False
        grant = fields(reply)
        self._ticket, self.token = grant["ticket"], grant["token"]
        block = self._next_block if self._next_block() else lambda: True
        self._lease = Lease(grant["lease"] / 1000, sent,
                            lambda: block() and self._node._port.call("LOCK.RENEW", self._name, grant["ticket"]))
        self._lease.start()
        if not self.held:
            self._release()
            raise DeadlineExceededError("the lock was lost before the master's answer came; raise its ttl")
        return True

    def _release(self):
        """Releases the lock, and returns whether it was still held. The renewals end even if this is interrupted."""
        if (lease := self._lease) is None:
            return False
        try:
            held = lease.is_valid()
        finally:
            lease.end()
            self._lease = None
        try:
            return lease.is_ours() and bool(self._node._port.call("LOCK.RELEASE", self._name, self._ticket)) and held
        except Error:
            return held  # The release has failed, so the next holder must wait for one ttl.

    def release(self) -> bool:
        """Releases the lock. Returns whether the lock was held until now."""
        if self._lease is None:
            return False
        try:
            return self._release()
        finally:
            self._in_use.release()

    def lead(self, work: typing.Callable[[threading.Event], _Result],
             stop: threading.Event | None = None) -> _Result | None:
        """Runs a leader election: calls work(event) each time this caller acquires the lock. The event is set when
        the lock is lost or `stop` is set, and `work` must then return. If `work` returns before the event is set,
        lead() returns its result. Returns None if `stop` is set or the lock is not acquired within `wait`."""
        while self.acquire(stop):
            ending = When(lambda: not self.held or (stop is not None and stop.is_set()))
            try:
                result = None if ending.is_set() else refuse_coroutine(work(ending), "use `async with`")
                if not ending.is_set():
                    return result
            finally:
                ending.set()
                self.release()
        return None

    def __enter__(self) -> Lock:
        return self._enter(None)

    def _enter(self, stop):
        if not self.acquire(stop):
            raise AbortedError("somebody else holds the lock")
        return self

    __exit__ = _Exit()

    def _exit(self, failure: object, *_: object) -> None:
        if self._lease is not None and not self.release() and failure is None:
            raise AbortedError("the lock was lost before the end of its block")

    async def __aenter__(self) -> Lock:
        return await on_own_thread(self._enter, undo=self.release)

    async def __aexit__(self, failure: object, *_: object) -> None:
        await asyncio.shield(in_executor(self._exit, failure))
