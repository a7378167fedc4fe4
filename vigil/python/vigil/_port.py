"""Connections to the node's Redis port, for the recipes and the cache (docs/redis.md).

This module does not use redis-py, which has no public way to cancel a wait or to check for a push message.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import itertools
import os
import select
import socket
import sys
import threading
import typing
import weakref

from . import _errors as errors
from ._arguments import to_bytes
from ._library import uses_gevent
from ._waiting import POLL_SECONDS, When, in_executor, now

REPLY_SECONDS = 10  # twice the port's time-out for a write
_CONNECT_SECONDS = 5
_IDLE_MAX = 16
WORD_BYTES_MAX = 64 << 20  # The largest value that any node accepts.
# Maps the first word of an error reply to its exception.
_ERRORS = {
    "CACHEONLY": errors.FailedPreconditionError,
    "LATE": errors.LateError,
    "LOADFAILED": errors.LoadError,
    "LOADING": errors.UnavailableError,
    "NOJOB": errors.NotFoundError,
    "NOPERM": errors.PermissionDeniedError,
    "NOREPLICAS": errors.UnavailableError,
    "OOM": errors.ResourceExhaustedError,
    "READONLY": errors.FailedPreconditionError,
    "STALE": errors.UnavailableError,
    "TOOOLD": errors.FailedPreconditionError,
    "TIMEOUT": errors.OutcomeUnknownError,
    "TRYAGAIN": errors.UnavailableError,
}


class NoHostError(errors.UnavailableError):
    """The command has not reached a host process, so it was not run."""


class NoReplyError(errors.OutcomeUnknownError):
    """The host process received the command, and then exited or hung."""


HOST_DOWN = NoHostError, NoReplyError
_connections: weakref.WeakSet[Connection] = weakref.WeakSet()


def _close_inherited_connections():
    """Closes a forked child's copies of its parent's sockets. The node ends a process' cache loads
    and waits when its connections close. If the parent died, open copies would keep those loads and
    waits alive for as long as the child lives."""
    for connection in list(_connections):
        connection.close()


os.register_at_fork(after_in_child=_close_inherited_connections)


def fields(reply):
    return {name.decode().replace("-", "_"): value for name, value in zip(reply[::2], reply[1::2])}


def _encode(words):
    words = [str(each).encode() if isinstance(each, (int, float)) else to_bytes(each) for each in words]
    if max(map(len, words)) > WORD_BYTES_MAX:
        raise errors.InvalidArgumentError("the key or the value exceeds 64 MiB")
    return b"".join([b"*%d\r\n" % len(words), *(b"$%d\r\n%b\r\n" % (len(each), each) for each in words)])


def _error_of(text):
    if text.startswith("MISCONF"):
        return errors.error_of(errors.StorageError.code, text, may_have_been_applied=True)
    return _ERRORS.get(text.partition(" ")[0], errors.InvalidArgumentError)(text)


class Connection:
    """One connection, for one caller at a time. It never sends a command twice. The I/O methods are generators that
    yield the poll event they wait for, so that blocking and asynchronous calls can share them."""

    def __init__(self, connected: socket.socket):
        self._socket, self._input = connected, bytearray()
        _connections.add(self)
        connected.setblocking(False)
        # This poll object never blocks, so bypass gevent, whose poll is slow and does not report a closed
        # connection.
        poll = sys.modules["gevent.monkey"].get_original("select", "poll") if uses_gevent() else select.poll
        self._readable = poll()
        self._readable.register(connected, select.POLLIN)
        self.on_push: typing.Callable[[list], None] = lambda _: None
        self.is_reusable = True  # False if the next command could receive the previous command's reply.

    def close(self) -> None:
        self.is_reusable = False
        self._socket.close()

    __del__ = close

    def has_input(self) -> bool:
        """Whether a push message has arrived, or the connection has ended."""
        return bool(self._input or self._readable.poll(0))

    def has_ended(self) -> bool:
        return any(events & select.POLLHUP for _, events in self._readable.poll(0))

    def call(self, *words: object, seconds: float, stop: threading.Event | None = None,
             raises: bool = True) -> typing.Any:
        """Sends a command and returns its reply. Once `stop` is set, returns None unless a reply is already in
        flight. If `raises` is false, an error reply is returned like any other."""
        steps, end, has_stopped = self._exchange(words, raises), now() + seconds, False
        try:
            while True:
                waiting = select.poll()
                waiting.register(self._socket, next(steps))
                while not waiting.poll(1000 * max(min(end - now(), POLL_SECONDS if stop else 1), 0)):
                    if now() >= end:
                        raise NoReplyError("the node has not answered in time; the outcome is unknown")
                    if stop is not None and stop.is_set() and not has_stopped:
                        # Cancel the command by closing only the sending side of the socket. The
                        # node then either sends its reply, or releases the lock or job that it has
                        # taken for this caller.
                        has_stopped, end = True, min(end, now() + REPLY_SECONDS)
                        self._socket.shutdown(socket.SHUT_WR)
        except StopIteration as done:
            return done.value
        except HOST_DOWN:
            if not has_stopped:
                raise
            return None
        finally:
            self.is_reusable &= not has_stopped

    def call_for_each(self, verb: bytes, cache: bytes, items: typing.Sequence[tuple[bytes, ...]],
                      options: typing.Sequence[object], seconds: float) -> typing.Iterator[typing.Any]:
        """Runs a CACHE command with the arguments in each of `items`, and yields each reply or error reply. Several
        items travel as one batch, such as CACHE.MSET for CACHE.SET."""
        if len(items) == 1:
            for item in items:
                yield self.call(verb, cache, *item, *options, seconds=seconds, raises=False)
        else:
            yield from self.call(verb.replace(b".", b".M"), cache, len(items), *itertools.chain(*items), *options,
                                 seconds=seconds)

    async def call_async(self, *words: object, seconds: float) -> typing.Any:
        loop, steps, end = asyncio.get_running_loop(), self._exchange(words), now() + seconds
        descriptor, is_late = self._socket.fileno(), False
        while True:
            try:
                event = next(steps)
            except StopIteration as done:
                return done.value
            if is_late:  # Time out only after one last read, because another task may have blocked the event loop.
                raise NoReplyError("the node has not answered in time; the outcome is unknown")
            ready = asyncio.Event()
            timer = loop.call_later(end - now(), ready.set)
            (loop.add_reader if event == select.POLLIN else loop.add_writer)(descriptor, ready.set)
            try:
                await ready.wait()
            finally:
                timer.cancel()
                (loop.remove_reader if event == select.POLLIN else loop.remove_writer)(descriptor)
            is_late = now() >= end

    def _exchange(self, words, raises=True):
        rest = memoryview(_encode(words))
        self.is_reusable = False
        while rest:
            try:
                rest = rest[self._socket.send(rest, socket.MSG_NOSIGNAL):]
            except BlockingIOError:
                yield select.POLLOUT
            except ConnectionError:  # The node never runs a partly sent command.
                raise NoHostError("the node has closed the connection; nothing was applied") from None
        yield select.POLLIN
        reply = yield from self._read()
        self.is_reusable = True
        if raises and isinstance(reply, errors.Error):
            raise reply
        return reply

    def _read(self):
        """Returns the next RESP2 or RESP3 value that is not a push message. A map is returned as a flat list."""
        while True:
            while (end := self._input.find(b"\r\n")) < 0:
                yield from self._receive()
            kind, text = chr(self._input[0]), bytes(self._input[1:end])
            del self._input[:end + 2]
            if kind in "+-":
                return text if kind == "+" else _error_of(text.decode(errors="replace"))
            if kind == ":":
                return int(text)
            if kind == "_" or (size := int(text)) < 0:
                return None
            if kind == "$":
                while len(self._input) < size + 2:
                    yield from self._receive()
                value = bytes(self._input[:size])
                del self._input[:size + 2]
                return value
            items = []
            for _ in range(2 * size if kind == "%" else size):
                items.append((yield from self._read()))
            if kind != ">":
                return items
            self.on_push(items)

    def _receive(self):
        try:
            received = self._socket.recv(1 << 16)
        except BlockingIOError:
            yield select.POLLIN
            return
        except ConnectionError:
            received = b""
        if not received:
            raise NoReplyError("the node has closed the connection before its answer; the outcome is unknown")
        self._input += received


class Port:
    """A pool of connections, for one process. Thread-safe."""

    def __init__(self, connect: typing.Callable[[float], socket.socket], setting: tuple[object, ...] = ()):
        self.connect, self._setting = connect, setting
        self._by_setting: dict[tuple[object, ...], Port] = {}
        self._idle: collections.deque[Connection] = collections.deque(maxlen=_IDLE_MAX)
        self.is_closed = False

    def close(self) -> None:
        self.is_closed = True
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()
        while self._by_setting:
            self._by_setting.popitem()[1].close()

    def with_ack(self, ack: object) -> Port:
        """Returns the pool whose writes wait for `ack`."""
        return self.with_setting("ACK", ack)

    def with_setting(self, *setting: object) -> Port:
        """Returns the pool whose connections begin with this subcommand of CLIENT."""
        return self._by_setting.get(setting) or self._by_setting.setdefault(setting, Port(self.connect, setting))

    def take(self, seconds: float) -> Connection:
        try:
            return self._take_idle() or self._open(seconds)
        except errors.Error as error:
            if not errors.is_transient(error):
                raise
            raise NoHostError(str(error)) from None

    async def take_async(self, seconds: float) -> Connection:
        return self._take_idle() or await in_executor(self.take, seconds)

    def _open(self, seconds):
        connection = Connection(self.connect(seconds))
        try:
            if self._setting:
                connection.call("CLIENT", *self._setting, seconds=seconds)
        except BaseException:
            connection.close()
            raise
        return connection

    def _take_idle(self):
        with contextlib.suppress(IndexError):
            while (connection := self._idle.pop()).has_input():  # Input on an idle connection means it was closed.
                connection.close()
            return connection

    def release(self, connection: Connection) -> None:
        if connection.is_reusable and not self.is_closed:
            self._idle.append(connection)
        else:
            connection.close()

    def call(self, *words: object, wait: float = 0, stop: threading.Event | None = None,
             pipeline: typing.Any = None) -> typing.Any:
        """Runs a command on a pooled connection. `wait` is how many seconds the command may block, in addition to
        the usual time-out. With a redis-py `pipeline`, only adds the command to that transaction, and returns True."""
        if pipeline is not None:
            if not pipeline.explicit_transaction and (pipeline.watching or not pipeline.transaction):
                raise ValueError("the pipeline must be a transaction; after watch(), call multi() first")
            pipeline.execute_command(*words)
            return True
        if wait:  # Stop waiting when this process closes the node, because a shared node's host would not end the wait.
            stop = When(lambda given=stop: self.is_closed or (given is not None and given.is_set()))
        connection = self.take(_CONNECT_SECONDS)
        try:
            reply = connection.call(*words, seconds=wait + REPLY_SECONDS, stop=stop)
        finally:
            self.release(connection)
        if reply is None and self.is_closed:
            raise errors.ClosedError("the node is closed")
        return reply
