"""Vigil inside a Python process. docs/python.md is the guide.

    with vigil.Node(data_dir="shop") as node:
        node.set("greeting", "hello")
        print(node.get("greeting"))               # local memory: b'hello'
        node.redis().hset("cart:42", "tea", 1)    # all other commands, with redis-py

It needs only libvigil-c: the one in its wheel, the one that VIGIL_LIBRARY names, or the system's.
"""

from __future__ import annotations

import asyncio
import atexit
import concurrent.futures
import contextlib
import contextvars
import ctypes
import ctypes.util
import dataclasses
import datetime
import functools
import inspect
import logging
import math
import multiprocessing.util
import os
import random
import re
import select
import socket
import sys
import threading
import time
import typing
import urllib.parse
from ctypes import POINTER, c_char_p, c_int, c_size_t, c_uint32, c_void_p

if typing.TYPE_CHECKING:
    import redis
    from redis.asyncio import Redis as _AsyncRedis

__all__ = ["Cache", "CacheEntry", "Decision", "Error", "Job", "Lock", "Node", "Queue", "RateLimiter", "__version__"]

_Bytes = typing.Union[str, bytes, bytearray, memoryview]  # or any other buffer
_Time = typing.Union[float, datetime.timedelta]  # a number is in seconds
_Default = typing.TypeVar("_Default")
_Result = typing.TypeVar("_Result")

_CANCELLED, _UNKNOWN, _INVALID, _TIMED_OUT, _NOT_FOUND = 1, 2, 3, 4, 5
_EXHAUSTED, _REFUSED, _ABORTED, _INTERNAL, _UNAVAILABLE = 8, 9, 10, 13, 14
_SOCKET_PATH_BYTES_MAX = 107


class Error(Exception):
    """`code` is one of vigil/c.h. If `may_have_been_applied`, a write may take effect although it has failed."""

    def __init__(self, code: int, text: str):
        super().__init__(code, text)
        self.code = code
        # The error of a recipe comes from the Redis port, which does not tell more than the code.
        self.may_have_been_applied = code in (1, 2, 4, 13)  # cancelled, unknown, timed out, or the disk has failed

    def __str__(self) -> str:
        return self.args[1]


# --- The C API.

def _find_library():
    bundled = os.path.join(os.path.dirname(__file__), "lib", "libvigil-c.so")
    if os.path.exists(bundled):
        return bundled
    return ctypes.util.find_library("vigil-c") or "libvigil-c.so"


_library = ctypes.CDLL(os.environ.get("VIGIL_LIBRARY") or _find_library())


def _bind(name, result, *types):
    function = getattr(_library, "vigil_" + name)
    function.restype, function.argtypes = result, types
    return function


_OUT = POINTER(c_void_p)
_KEY = c_void_p, c_void_p, c_char_p, c_size_t
_free = _bind("free", None, c_void_p)
_error_message = _bind("error_message", c_char_p, c_void_p)
_error_may_have_been_applied = _bind("error_may_have_been_applied", c_int, c_void_p)
_error_destroy = _bind("error_destroy", None, c_void_p)
_options_create = _bind("options_create", c_void_p)
_options_set = _bind("options_set", c_int, c_void_p, c_char_p, c_char_p, _OUT)
_options_destroy = _bind("options_destroy", None, c_void_p)
_open = _bind("open", c_int, c_char_p, _OUT, _OUT)
_wait_ready = _bind("wait_ready", c_int, c_void_p, c_uint32, _OUT)
_is_owner = _bind("is_owner", c_int, c_void_p)
_stop_standby = _bind("stop_standby", c_int, c_void_p, _OUT)
_close = _bind("close", c_int, c_void_p, _OUT)
_get = _bind("get", c_int, *_KEY, _OUT, POINTER(c_size_t), _OUT)
_set = _bind("set", c_int, *_KEY, c_char_p, c_size_t, _OUT, _OUT)
_delete = _bind("delete", c_int, *_KEY, _OUT, _OUT)
_metrics = _bind("metrics", c_int, c_void_p, _OUT, _OUT)
_connect = _bind("connect", c_int, c_void_p, POINTER(c_int), _OUT)

__version__: str = _bind("version", c_char_p)().decode()


def _succeeded(code, error):
    """False if the key does not exist. Raises other errors."""
    if code and code != _NOT_FOUND:
        failure = Error(code, _error_message(error).decode(errors="replace"))
        failure.may_have_been_applied = bool(_error_may_have_been_applied(error))
        _error_destroy(error)
        raise failure
    return not code


def _call(function, *arguments):
    error = c_void_p()
    return _succeeded(function(*arguments, error), error)


def _uses_gevent():
    return "gevent.monkey" in sys.modules and sys.modules["gevent.monkey"].is_module_patched("socket")


def _call_and_wait(function, *arguments):
    """For a call that may wait. With gevent it waits on a real thread, and other greenlets run."""
    if not _uses_gevent():
        return _call(function, *arguments)
    error = c_void_p()
    return _succeeded(sys.modules["gevent"].get_hub().threadpool.apply(function, (*arguments, error)), error)


def _take_text(pointer):
    try:
        return ctypes.string_at(pointer).decode()
    finally:
        _free(pointer)


# --- Arguments.

def _bytes(data):
    if isinstance(data, bytes):
        return data
    return data.encode() if isinstance(data, str) else memoryview(data).tobytes()


def _seconds(period):
    return period.total_seconds() if isinstance(period, datetime.timedelta) else period


def _time_text(period):
    if period is None or isinstance(period, (str, bytes)):
        return period
    return "inf" if period == math.inf else f"{_seconds(period):.9f}s"


def _text(name, value):
    if isinstance(value, bool):
        value = "yes" if value else "no"
    elif isinstance(value, datetime.timedelta):
        value = _time_text(value)
    elif isinstance(value, dict):
        value = ",".join(f"{key}={each}" for key, each in value.items())
    elif isinstance(value, (list, tuple)):
        value = ",".join(value)
    elif isinstance(value, (bytes, os.PathLike)):
        value = os.fsdecode(value)
    if value is None or "\n" in str(value) or "\0" in str(value):
        raise ValueError(f"{name} must be one line of text")
    return str(value)


def _line(name, value):
    if name == "secret" and isinstance(value, (list, tuple)) and value:
        return "".join(_line(name, each) for each in value)
    return f"{name} {_text(name, value)}\n"


class _Options:
    """A vigil_options."""

    def __init__(self, **values):
        self._as_parameter_ = c_void_p(_options_create())
        for name, value in values.items():
            if value is not None:
                _call(_options_set, self, name.encode(), _text(name, value).encode())

    def __del__(self, destroy=_options_destroy):
        destroy(self)


@functools.lru_cache(maxsize=256, typed=True)
def _options(database, timeout, ack=None, ttl=None, freshness=None):
    return _Options(database=database, timeout=_time_text(timeout), ack=ack, ttl=_time_text(ttl),
                    freshness=_time_text(freshness))


# --- The log.

class _Log:
    """Passes a node's log to the logger "vigil". Through a socket, because a callback from one of
    the library's threads could meet an interpreter that is ending."""

    _LEVELS = {"debug": logging.DEBUG, "notice": logging.INFO}

    def __init__(self):
        self._reader, writer = socket.socketpair()
        writer.setblocking(False)
        # The interpreter would close a socket at its end, when the node has not closed yet.
        self.descriptor = writer.detach()
        self._process = os.getpid()
        self._thread = threading.Thread(target=self._pass_on, name="vigil-log", daemon=True)
        self._thread.start()

    def _pass_on(self):
        with self._reader, self._reader.makefile(encoding="utf-8", errors="replace") as lines:
            for line in lines:
                severity, _, text = line.rstrip("\n").partition(" ")
                logging.getLogger("vigil").log(self._LEVELS.get(severity, logging.WARNING), "%s", text)

    def end(self):
        """Passes on what was written, and nothing after it. The descriptor stays open."""
        if self._process == os.getpid():
            with socket.socket(fileno=os.dup(self.descriptor)) as writer:
                writer.shutdown(socket.SHUT_WR)
            self._thread.join(timeout=5)  # a handler of the application may hang

    def close(self):
        self.end()
        os.close(self.descriptor)


# --- The node.

_open_nodes: dict[Node, _Log] = {}


@atexit.register
def _before_exit():
    """The nodes stay open for other threads, until C's exit() closes them."""
    for node, log in list(_open_nodes.items()):
        _call(_stop_standby, node._node)  # pylint: disable=protected-access
        log.end()


class Node:
    """Open until close() or the exit. Thread-safe, and usable after a fork if it has a data_dir.

    Several processes may open the same data_dir, with the same options: one runs the node, and the
    others attach to it. Keys and values are buffers, or text that is encoded as UTF-8. A call waits
    for five seconds, or for its `timeout`, and then raises Error; an owner that hangs adds a second.
    """

    def __init__(self, **options: typing.Any):
        """The options are those of vigil_open in vigil/c.h."""
        self._node = c_void_p()
        lines = "".join(map(_line, options, options.values()))
        log = _Log()
        try:
            _call_and_wait(_open, os.fsencode(f"log_descriptor {log.descriptor}\n{lines}"), self._node)
        except Error as error:
            log.close()

            def name(number):
                return "the option " + lines.split("\n")[int(number[1]) - 2].split(" ")[0]
            raise Error(error.code, re.sub(r"line (\d+) of the options", name, str(error))) from None
        _open_nodes[self] = log
        self._data_dir = "data_dir" in options and os.path.realpath(_text("", options["data_dir"]).strip())
        if multiprocessing.parent_process():  # such a child ends without C's exit()
            multiprocessing.util.Finalize(None, self.close, exitpriority=0)

    def wait_until_ready(self, seconds: _Time = 30) -> None:
        """Waits until the node has its group's data, and is the master or is linked to it."""
        end = time.monotonic() + _seconds(seconds)
        while True:  # in steps, between which Python handles Ctrl-C
            left = max(end - time.monotonic(), 0)
            try:
                _call_and_wait(_wait_ready, self._node, round(min(left, 0.1) * 1000))
                return
            except Error as error:
                if left <= 0.1 or error.code != _TIMED_OUT:
                    raise

    def get(self, key: _Bytes, default: _Default | None = None, *, freshness: str | _Time | None = None,
            database: int | None = None, timeout: _Time | None = None) -> bytes | _Default | None:
        """Returns `default` if there is no such key. On a replica the value may be stale, unless
        `freshness` is a receipt that set() has returned, a greatest age, or "linearizable"."""
        key, value, size = _bytes(key), c_void_p(), c_size_t()
        plain = freshness is None and database is None and timeout is None
        options = None if plain else _options(database, timeout, freshness=freshness)
        waits = _uses_gevent() and (freshness is not None or not self.is_owner)
        if not (_call_and_wait if waits else _call)(_get, self._node, options, key, len(key), value, size):
            return default
        try:
            return ctypes.string_at(value, size.value)
        finally:
            _free(value)

    def set(self, key: _Bytes, value: _Bytes, ttl: _Time | None = None, ack: str | int | None = None, *,
            database: int | None = None, timeout: _Time | None = None) -> str:
        """`ack` is "memory", "disk", "quorum", "quorum-durable", or a number of replicas. Returns a
        receipt, with which get() sees this write on any node."""
        key, value, receipt = _bytes(key), _bytes(value), c_void_p()
        _call_and_wait(_set, self._node, _options(database, timeout, ack, ttl), key, len(key),
                       value, len(value), receipt)
        return _take_text(receipt)

    def delete(self, key: _Bytes, ack: str | int | None = None, *, database: int | None = None,
               timeout: _Time | None = None) -> bool:
        """Returns whether the key existed."""
        key = _bytes(key)
        return _call_and_wait(_delete, self._node, _options(database, timeout, ack), key, len(key), None)

    async def get_async(self, key: _Bytes, default: _Default | None = None,
                        **options: typing.Any) -> bytes | _Default | None:
        """As get(). Unless that reads local memory, it runs in the loop's executor."""
        if self.is_owner and not options:
            return self.get(key, default)
        return await _in_executor(self.get, key, default, **options)

    async def set_async(self, key: _Bytes, value: _Bytes, **options: typing.Any) -> str:
        return await _in_executor(self.set, key, value, **options)

    def metrics(self) -> str:
        """The node's metrics, in Prometheus' format."""
        text = c_void_p()
        _call_and_wait(_metrics, self._node, text)
        return _take_text(text)

    @property
    def is_owner(self) -> bool:
        """Whether the node runs in this process. If not, each call costs a round trip."""
        return bool(_is_owner(self._node))

    @property
    def url(self) -> str:
        """The address of the node's Redis port, such as unix:///var/lib/shop/redis.sock."""
        if not self._data_dir:
            raise ValueError("only a node with a data_dir has an address")
        path = os.fsencode(self._data_dir + "/redis.sock")
        if len(path) > _SOCKET_PATH_BYTES_MAX:
            raise ValueError(f"{os.fsdecode(path)} is too long for a socket, whose path has up to "
                             f"{_SOCKET_PATH_BYTES_MAX} bytes: use a shorter data_dir, or Node.redis()")
        return "unix://" + urllib.parse.quote(path)

    def connect(self) -> socket.socket:
        """A socket that speaks Redis' protocol."""
        descriptor = c_int()
        _call_and_wait(_connect, self._node, descriptor)
        return socket.socket(fileno=descriptor.value)

    def redis(self, **options: typing.Any) -> redis.Redis:
        """A client of redis-py for this node. The options are those of its connections."""
        import redis  # pylint: disable=import-outside-toplevel,redefined-outer-name
        connect = self.connect

        class Connection(redis.Connection):
            def _connect(self):
                try:
                    connected = connect()
                except Error as error:
                    raise OSError(error.code, str(error)) from error
                connected.settimeout(self.socket_timeout)
                return connected

        return redis.Redis(connection_pool=redis.ConnectionPool(
            connection_class=Connection, host="in-process", **options))

    def redis_async(self, **options: typing.Any) -> _AsyncRedis:
        """As redis(), for asyncio."""
        import redis.asyncio  # pylint: disable=import-outside-toplevel,redefined-outer-name
        connect = self.connect

        class Connection(redis.asyncio.Connection):
            async def _connect(self):
                try:
                    connected = await _in_executor(connect)
                except Error as error:
                    raise OSError(error.code, str(error)) from error
                self._reader, self._writer = await asyncio.open_connection(sock=connected)

        client = redis.asyncio.Redis(connection_pool=redis.asyncio.ConnectionPool(
            connection_class=Connection, host="in-process", **options))
        client.auto_close_connection_pool = True
        return client

    @functools.cached_property
    def _recipes_client(self):
        return self.redis(max_connections=2**31, socket_timeout=_REPLY_SECONDS)  # a connection for each call

    def close(self) -> None:
        """If this process is the owner, an attached one takes over."""
        try:
            _call_and_wait(_close, self._node)
        except Error:
            self._end_log()
            raise
        self._end_log()  # not after an interruption, since the node may still write to it

    def _end_log(self):
        if log := _open_nodes.pop(self, None):
            log.close()

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


# --- What the recipes share. They are commands of the node's Redis port (docs/redis.md).

_POLL_SECONDS = 0.02
_REPLY_SECONDS = 10  # twice the port's time-out for a write
_BACK_OFF_SECONDS = 0.1  # a fraction of a failover
_TRANSIENT = _TIMED_OUT, _EXHAUSTED, _UNAVAILABLE
# By the first word of an error, or by the class that a version of redis-py has for it.
_CODES = {"TIMEOUT": _TIMED_OUT, "ConnectionError": _TIMED_OUT, "TimeoutError": _TIMED_OUT,
          "NOJOB": _NOT_FOUND, "LOADFAILED": _UNKNOWN, "OOM": _EXHAUSTED, "OutOfMemoryError": _EXHAUSTED,
          "ReadOnlyError": _REFUSED, "MISCONF": _INTERNAL, "NOREPLICAS": _UNAVAILABLE,
          "TRYAGAIN": _UNAVAILABLE, "TryAgainError": _UNAVAILABLE, "BusyLoadingError": _UNAVAILABLE}


def _now():
    return time.clock_gettime(time.CLOCK_BOOTTIME)  # it also counts while the machine is suspended


def _ms(period):
    return math.ceil(min(round(_seconds(period) * 1000, 3), 1e12))  # 30 years stand for infinity


@contextlib.contextmanager
def _translating_errors(node):
    """Raises an Error in place of an exception of redis-py."""
    import redis  # pylint: disable=import-outside-toplevel,redefined-outer-name
    try:
        yield
    except redis.RedisError as error:
        if node not in _open_nodes:
            raise Error(_CANCELLED, "the node is closed") from error
        if isinstance(unsent := getattr(error.__context__, "__cause__", None), Error):
            raise unsent from None  # of Node.connect
        code = _CODES.get(type(error).__name__) or _CODES.get(str(error).partition(" ")[0], _INVALID)
        raise Error(code, str(error)) from error


def _exchange(connection, *words, wait=0.0, stop=None):
    """Sends a command, never twice, and returns its reply. `wait`: the seconds that it may take, beyond those of
    any command. Once `stop` is set, it returns None, unless the reply is on its way."""
    import redis  # pylint: disable=import-outside-toplevel,redefined-outer-name
    end, stopped = _now() + wait + _REPLY_SECONDS, False
    try:
        connection.send_command(*words)
        # Not can_read(), which takes a signal handler's TimeoutError for its own, and may drop the reply.
        reply = select.poll()
        reply.register(connection._sock, select.POLLIN)  # pylint: disable=protected-access
        while not stopped and not reply.poll(1000 * (_POLL_SECONDS if stop else 1)):
            if _now() >= end:
                raise redis.TimeoutError("the node has not answered in time; the outcome is unknown")
            if stopped := stop is not None and stop.is_set():
                # The port then sends its reply, or gives back what it has taken.
                connection._sock.shutdown(socket.SHUT_WR)  # pylint: disable=protected-access
        return connection.read_response()
    except redis.ResponseError:
        raise
    except BaseException as error:
        connection.disconnect()  # or the next command would get this one's reply
        if stopped and isinstance(error, (redis.RedisError, OSError)):
            return None
        raise
    finally:
        if stopped:
            connection.disconnect()


def _command(node, *words, pipeline=None, **waiting):
    """As _exchange, on any connection. With a `pipeline`, it adds the command to that transaction, and returns True."""
    if pipeline is None:
        with _translating_errors(node), node._recipes_client.client() as client:  # pylint: disable=protected-access
            return _exchange(client.connection, *words, **waiting)
    if not pipeline.explicit_transaction and (pipeline.watching or not pipeline.transaction):
        raise ValueError("the pipeline must be a transaction; after watch(), call multi() first")
    pipeline.execute_command(*words)
    return True


def _fields(reply):
    pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2])
    return {name.decode().replace("-", "_"): value for name, value in pairs}


class _When(threading.Event):
    """Set as soon as somebody looks, and `condition` holds."""

    def __init__(self, condition):
        super().__init__()
        self._condition = condition

    def is_set(self):
        return super().is_set() or self._condition()

    def wait(self, timeout=None):
        end = math.inf if timeout is None else _now() + timeout
        while not self.is_set() and (left := end - _now()) > 0:
            super().wait(min(left, _POLL_SECONDS))
        return self.is_set()


class _Lease:
    """After start(), calls `renew` on a thread, until that returns False. As in vigil/internal/recipes/lease.h, the lease
    counts from before each request. The first one was sent at `sent`."""

    def __init__(self, seconds, sent, renew):
        self._seconds, self._renew, self._process = seconds, renew, os.getpid()
        self._mutex, self._ended = threading.Lock(), threading.Event()
        self._ends_at, self._renew_at = sent + seconds, sent + seconds / 4

    def start(self):
        """An exception may interrupt it at any point, so the caller must already be sure to call end()."""
        if _now() >= self._renew_at:  # the request has waited
            self._try_to_renew(revives=True)
        threading.Thread(target=self._keep, name="vigil-lease", daemon=True).start()

    def is_ours(self):
        """False in a forked child."""
        return os.getpid() == self._process

    def is_valid(self):
        if not self.is_ours():
            return False
        with self._mutex:
            return not self._ended.is_set() and _now() < self._ends_at

    def end(self):
        if self.is_ours():
            self._ended.set()

    def _keep(self):
        while not self._ended.wait(max(self._renew_at - _now(), 0)) and self.is_valid():
            self._try_to_renew(revives=False)  # the application may have seen the loss

    def _try_to_renew(self, revives):
        sent = _now()
        try:
            if not self._renew():
                self.end()
        except Error as error:
            if error.code not in _TRANSIENT:
                self.end()
            self._renew_at = sent + self._seconds / 16
            return
        with self._mutex:
            if revives or _now() < self._ends_at:
                self._ends_at, self._renew_at = sent + self._seconds, sent + self._seconds / 4


async def _in_executor(function, *arguments, **options):
    return await asyncio.get_running_loop().run_in_executor(
        None, functools.partial(function, *arguments, **options))


async def _on_own_thread(function, undo=lambda: None):
    """For a wait without a bound. Cancelling sets the event that `function` gets, and waits for its end
    and then for `undo`. That runs even if the task is cancelled again."""
    stop, executor = threading.Event(), concurrent.futures.ThreadPoolExecutor(1, "vigil-wait")
    result = asyncio.wrap_future(executor.submit(function, stop))
    try:
        return await asyncio.shield(result)
    except asyncio.CancelledError:
        stop.set()
        await asyncio.shield(asyncio.gather(result, asyncio.wrap_future(executor.submit(undo)), return_exceptions=True))
        raise
    finally:
        executor.shutdown(wait=False)


def _refuse_coroutine(result, advice):
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("a coroutine would never run; " + advice)
    return result


# --- The recipes.

class Lock:
    """Held by at most one caller in the group, and renewed by a thread. If the holder dies, the next
    one gets it after about `ttl`. `wait` is how long to wait for it; None: without end.

    Each thread or task needs a Lock object of its own. It is not reentrant.
    """

    def __init__(self, node: Node, name: _Bytes, *, ttl: _Time = 10, wait: _Time | None = None):
        self._node, self._name, self._ttl, self._wait = node, _bytes(name), ttl, wait
        self._in_use = threading.Lock()
        self._lease: _Lease | None = None
        self._ticket = b""
        self.token = 0  # the fencing token: greater than that of every earlier holder

    @property
    def held(self) -> bool:
        """It turns false before anybody else can get the lock, and stays so until the next acquire()."""
        lease = self._lease
        return lease is not None and lease.is_valid()

    def acquire(self, stop: threading.Event | None = None) -> bool:
        """Returns False if somebody else still holds the lock after the wait, or `stop` is set."""
        if not self._in_use.acquire(blocking=False):  # pylint: disable=consider-using-with
            raise RuntimeError("this Lock object is in use; make one for each thread or task")
        try:
            end = math.inf if self._wait is None else _now() + _seconds(self._wait)
            while not (stop and stop.is_set()):
                try:
                    return self._ask(max(end - _now(), 0), stop)
                except Error as error:
                    if error.code not in _TRANSIENT or _now() >= end:
                        raise
                time.sleep(_BACK_OFF_SECONDS)
            return False
        except BaseException:  # also a signal handler's, or gevent's Timeout
            self._give_up()
            raise
        finally:
            if self._lease is None:
                self._in_use.release()

    def _ask(self, wait, stop):
        sent = _now()
        reply = _command(self._node, "LOCK.ACQUIRE", self._name, "TTL", _ms(self._ttl), "WAIT", _ms(wait),
                         "HOLDER", f"{socket.gethostname()}/{os.getpid()}",
                         wait=wait + _seconds(self._ttl), stop=stop)  # a dead holder takes a ttl more
        if reply is None:
            return False
        grant = _fields(reply)
        self._ticket, self.token = grant["ticket"], grant["token"]
        self._lease = _Lease(grant["lease"] / 1000, sent,
                             functools.partial(_command, self._node, "LOCK.RENEW", self._name, self._ticket))
        self._lease.start()
        if not self.held:
            self._give_up()
            raise Error(_TIMED_OUT, "the lock was lost before the master's answer came; raise its ttl")
        return True

    def _give_up(self):
        """Returns whether the lock was held. The renewals end even if this is interrupted."""
        if (lease := self._lease) is None:
            return False
        try:
            held = lease.is_valid()
        finally:
            lease.end()
            self._lease = None
        try:
            return lease.is_ours() and bool(_command(self._node, "LOCK.RELEASE", self._name, self._ticket)) and held
        except Error:
            return held  # the next holder waits for one ttl

    def release(self) -> bool:
        """Returns whether the lock was held until now."""
        if self._lease is None:
            return False
        try:
            return self._give_up()
        finally:
            self._in_use.release()

    def lead(self, work: typing.Callable[[threading.Event], _Result],
             stop: threading.Event | None = None) -> _Result | None:
        """Calls `work` whenever this caller has got the lock. Its argument is set when the lock is lost,
        or `stop` is set; it must then return. Ends at `stop`, or when `work` has returned unasked."""
        while self.acquire(stop):
            ending = _When(lambda: not self.held or (stop is not None and stop.is_set()))
            try:
                result = None if ending.is_set() else _refuse_coroutine(work(ending), "use `async with`")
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
            raise Error(_ABORTED, "somebody else holds the lock")
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        if self._lease is not None and not self.release() and failure is None:
            raise Error(_ABORTED, "the lock was lost before the end of its block")

    async def __aenter__(self) -> Lock:
        return await _on_own_thread(self._enter, undo=self.release)

    async def __aexit__(self, failure: object, *_: object) -> None:
        await asyncio.shield(_in_executor(self.__exit__, failure))


@dataclasses.dataclass
class Job:
    id: str
    data: bytes
    attempt: int
    error: str  # why the last attempt has failed
    token: bytes  # names this attempt
    # Set when a handler of Queue.work should give up, by an exception: to return means that the job is done.
    # Its lease may be lost, it was cancelled, its time limit has passed, or the worker is to stop.
    stop: threading.Event = dataclasses.field(default_factory=threading.Event, repr=False, compare=False)


def _job(reply):
    job = _fields(reply)
    return Job(job["id"].decode(errors="surrogateescape"), job["data"], job["attempt"],
               job["error"].decode(errors="replace"), job["token"])


class Queue:
    """Jobs that the workers of a whole group share, also those in C++. A job runs at least once.
    The options are those of QueueOptions in vigil/recipes/queue.h. Thread-safe."""

    def __init__(self, node: Node, name: _Bytes, *, lease: _Time = 30, max_attempts: int = 5,
                 backoff: _Time = 1, max_backoff: _Time = 600, time_limit: _Time = math.inf):
        if not all(0 <= _seconds(each) < math.inf for each in (backoff, max_backoff)):
            raise ValueError("backoff and max_backoff must be finite, and not negative")
        if not _seconds(time_limit) > 0:
            raise ValueError("time_limit must be positive")
        self._time_limit = _seconds(time_limit)
        self._node, self._name, self._lease, self._max_attempts = node, _bytes(name), lease, max_attempts
        self._backoff, self._max_backoff = _seconds(backoff), _seconds(max_backoff)

    def _send(self, verb, *words, **options):
        words = [each.encode(errors="surrogateescape") if isinstance(each, str) else each for each in words]
        return _command(self._node, "QUEUE." + verb, self._name, *words, **options)

    def push(self, data: _Bytes, *, id: str | None = None,  # pylint: disable=redefined-builtin
             delay: _Time = 0, priority: int = 0, pipeline: redis.client.Pipeline | None = None) -> str | None:
        """Returns the job's id, or None if a job with that id waits already. With a `pipeline` of
        node.redis(), the push takes effect with that transaction's other writes, or not at all."""
        name = os.urandom(8).hex() if id is None else id
        pushed = self._send("PUSH", _bytes(data), "ID", name, "DELAY", _ms(delay), "PRIORITY", priority,
                            pipeline=pipeline)
        return name if pushed else None

    def done(self, job: Job, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """For a handler that ends its job together with other writes. If the attempt is over, all fail."""
        self._send("DONE", job.id, job.token, pipeline=pipeline)

    def cancel(self, id: str) -> bool:  # pylint: disable=redefined-builtin
        """Removes a job. Returns whether there was one."""
        return bool(self._send("CANCEL", id))

    def status(self) -> dict[str, float]:
        """How many jobs are ready, running, delayed and dead; and oldest_age, in seconds."""
        counts = _fields(self._send("STATUS"))
        return {**counts, "oldest_age": counts["oldest_age"] / 1000}

    def dead_letters(self, count: int = 100, skip: int = 0) -> list[Job]:
        return [_job(each) for each in self._send("DEAD", "COUNT", count, "SKIP", skip)]

    def redrive(self, id: str | None = None) -> int:  # pylint: disable=redefined-builtin
        """Queues one dead letter again, or all. Returns how many."""
        return self._send("REDRIVE", *(() if id is None else ("ID", id)), wait=3600)  # many writes

    def work(self, handler: typing.Callable[[Job], object], stop: threading.Event | None = None) -> None:
        """Calls `handler` for job after job until `stop` is set, and renews the lease meanwhile. If the
        handler raises an exception, the job is retried after a back-off; after `stop`, it is given back."""
        stop = stop or threading.Event()
        while not stop.is_set():
            sent = _now()
            try:
                reply = self._send("POP", "WAIT", _ms(math.inf), "LEASE", _ms(self._lease),
                                   "ATTEMPTS", self._max_attempts, wait=math.inf, stop=stop)
            except Error as error:
                if error.code not in _TRANSIENT:
                    raise
                stop.wait(_BACK_OFF_SECONDS)
                continue
            if reply is not None:
                self._attempt(_job(reply), sent, handler, stop)

    def _attempt(self, job, sent, handler, stop):
        limit = _now() + self._time_limit
        lease = _Lease(_seconds(self._lease) * 0.8, sent,
                       lambda: _now() < limit and self._send("EXTEND", job.id, job.token, _ms(self._lease)))
        job.stop = _When(lambda: stop.is_set() or _now() >= limit or not lease.is_valid())
        # QUEUE.RELEASE by its former name, because the owner may still run version 0.4.
        verb, options = "GIVEBACK", ()
        try:
            lease.start()
            if not stop.is_set():
                _refuse_coroutine(handler(job), "use Queue.work_async")
                verb = "DONE"
        except BaseException as error:  # pylint: disable=broad-except
            if not stop.is_set() and lease.is_ours():
                logging.getLogger("vigil").exception("attempt %d at the job %r has failed", job.attempt, job.id)
                # With jitter, so that jobs that failed together do not return together.
                most = min(self._backoff * 2 ** min(job.attempt - 1, 62), self._max_backoff)
                verb, options = "RETRY", ("DELAY", _ms(most * random.uniform(0.5, 1)),
                                          "ERROR", repr(error).encode(errors="replace")[:1024])
            if not isinstance(error, Exception):  # such as SystemExit
                raise
        finally:
            try:
                if lease.is_ours():  # not in a child that the handler has forked
                    self._end(job, verb, options)
            finally:
                lease.end()

    def _end(self, job, verb, options):
        """If this fails, the job comes back when its lease ends."""
        while True:
            try:
                self._send(verb, job.id, job.token, *options)
                return
            except Error as error:
                if error.code not in _TRANSIENT or job.stop.wait(_BACK_OFF_SECONDS):
                    return

    async def push_async(self, data: _Bytes, **options: typing.Any) -> str | None:
        return await _in_executor(self.push, data, **options)

    async def work_async(self, handler: typing.Callable[[Job], typing.Awaitable[object]]) -> None:
        """As work(), until it is cancelled. In place of Job.stop, the handler is cancelled."""
        loop = asyncio.get_running_loop()

        async def attempt(job):
            if not inspect.isawaitable(begun := handler(job)):
                return  # a plain function has done its job
            task = asyncio.ensure_future(begun)
            while not task.done() and not job.stop.is_set():
                await asyncio.wait([task], timeout=_POLL_SECONDS)
            task.cancel()
            await task

        await _on_own_thread(functools.partial(
            self.work, lambda job: asyncio.run_coroutine_threadsafe(attempt(job), loop).result()))


@dataclasses.dataclass(frozen=True)
class Decision:
    """True if the call is allowed."""

    allowed: bool
    remaining: int  # in this window
    retry_after: float  # seconds until the window ends; 0 if allowed

    def __bool__(self) -> bool:
        return self.allowed


class RateLimiter:
    """Allows each key `limit` calls in a `window`, in the whole group. Thread-safe."""

    def __init__(self, node: Node, name: _Bytes, *, limit: int, window: _Time):
        self._node, self._name, self._limit, self._window = node, _bytes(name), limit, window

    def take(self, key: _Bytes, cost: int = 1) -> Decision:
        taken = _fields(_command(self._node, "RATE.TAKE", self._name, _bytes(key), self._limit,
                                 _ms(self._window), "COST", cost))
        return Decision(bool(taken["allowed"]), taken["remaining"], taken["retry_after"] / 1000)

    async def take_async(self, key: _Bytes, cost: int = 1) -> Decision:
        return await _in_executor(self.take, key, cost)


@dataclasses.dataclass(frozen=True)
class CacheEntry:
    """What a loader returns in place of a plain value, to give its entry a time to live or tags."""

    value: _Bytes | None  # None: not found
    ttl: _Time | None = None  # replaces the cache's ttl or not_found_ttl; 0: it is not cached
    tags: typing.Sequence[_Bytes] = ()


_Key = typing.TypeVar("_Key", bound=typing.Union[str, bytes])
_Loaded = typing.Union[_Bytes, CacheEntry, None]
# The node, the cache's name and the key of each load that this thread or task is running.
_loading: contextvars.ContextVar[frozenset] = contextvars.ContextVar("vigil_loading", default=frozenset())


def _entry_options(ttl, tags):
    if isinstance(tags, (str, bytes)):
        raise TypeError("tags must be a list of tags")
    return [*(() if ttl is None else ("TTL", _ms(ttl))), *(word for tag in tags for word in ("TAG", _bytes(tag)))]


class Cache:
    """A read-through cache that the nodes of a group share, also with C++. No read waits for the group, unless
    once_per_group is set. The options are those of CacheOptions in vigil/cache_options.h, but
    `timeout` is a minute at most. Thread-safe."""

    def __init__(self, node: Node, name: _Bytes, *, ttl: _Time = 300, jitter: float = 0,
                 stale_while_revalidate: _Time = 0, stale_if_error: _Time = 0, not_found_ttl: _Time = 0,
                 timeout: _Time = 5, abandon_load_after: _Time = 60, once_per_group: bool = False):
        self._node, self._name, self._timeout = node, _bytes(name), _seconds(timeout)
        self._lifetime = ("TTL", _ms(ttl), "JITTER", jitter, "SWR", _ms(stale_while_revalidate),
                          "SIE", _ms(stale_if_error))
        self._load_options = ("NOTFOUNDTTL", _ms(not_found_ttl), "TIMEOUT", _ms(timeout),
                              "ABANDON", _ms(abandon_load_after), *(("ONCE",) if once_per_group else ()))

    def get(self, key: str | bytes, loader: typing.Callable[[], _Loaded]) -> bytes | None:
        """Returns the value, or None if it is not found. After a miss it calls `loader` on this thread. Callers that
        miss the key on this node meanwhile wait for that load. If the loader raises an exception, so does this call,
        and those callers raise Error, unless the cache has a stale value to serve."""
        return self.get_many([key], lambda _: {key: _refuse_coroutine(loader(), "use a plain function")})[0]

    def get_many(self, keys: typing.Iterable[_Key],
                 loader: typing.Callable[[list[_Key]], typing.Mapping[_Key, _Loaded]]) -> list[bytes | None]:
        """As get(), for up to 10,000 keys. `loader` gets the keys that nobody else is loading. A key that it leaves
        out is not found. It is called once more if a load of another caller turns out to be outdated."""
        keys = list(keys)
        if not keys:
            return []
        names = [_bytes(key) for key in keys]
        if not _loading.get().isdisjoint((self._node, self._name, name) for name in names):
            raise Error(_REFUSED, "a loader has asked the cache for a key that it is loading")
        with _translating_errors(self._node):
            client = self._node._recipes_client.client()  # pylint: disable=protected-access
        with client:  # a load belongs to its connection
            def send(verb, *words):
                with _translating_errors(self._node):
                    return _fields(_exchange(client.connection, "CACHE." + verb, self._name, *words,
                                             wait=2 * self._timeout))

            try:
                reply = send("MGET", len(names), *names, *self._lifetime, *self._load_options)
                while "token" in reply:
                    reply = self._load(send, reply, names, dict(zip(names, keys)), loader)
                return reply["values"]
            except BaseException:
                client.connection.disconnect()  # if the load has not ended, another caller takes it over
                raise

    def _load(self, send, load, names, keys_by_name, loader):
        """Calls the loader, and returns the port's next reply."""
        outer = _loading.set(_loading.get() | {(self._node, self._name, name) for name in load["keys"]})
        try:
            loaded = _refuse_coroutine(loader([keys_by_name[name] for name in load["keys"]]), "use a plain function")
            loaded = {_bytes(key): found for key, found in loaded.items()}  # "a" and b"a" are one key
            values, words = {}, []
            for name in load["keys"]:
                found = loaded.get(name)
                entry = found if isinstance(found, CacheEntry) else CacheEntry(found)
                values[name] = None if entry.value is None else _bytes(entry.value)
                words += ["NOTFOUND"] if entry.value is None else ["VALUE", values[name]]
                words += _entry_options(entry.ttl, entry.tags)
        except Exception as failure:  # pylint: disable=broad-except
            with contextlib.suppress(Error):
                reply = send("FAIL", load["token"], repr(failure).encode(errors="replace")[:1024])
                logging.getLogger("vigil").warning("a loader of the cache %r has failed: %r", self._name, failure)
                return reply
            raise
        finally:
            _loading.reset(outer)
        try:
            return send("FILL", load["token"], *words)
        except Error as error:
            # The directory's owner may have ended during the load. The values are good all the same.
            if error.code not in _TRANSIENT or len(values) < len(keys_by_name):
                raise
            return {"values": [values[name] for name in names]}

    def get_if_present(self, key: _Bytes) -> bytes | None:
        """Returns the value if the cache has one that is not stale. It neither loads nor waits for a load."""
        return _command(self._node, "CACHE.GETIFPRESENT", self._name, _bytes(key))

    def set(self, key: _Bytes, value: _Bytes, *, ttl: _Time | None = None, tags: typing.Sequence[_Bytes] = ()) -> None:
        """Replaces the value, and discards the loads of the key that have begun on any node."""
        _command(self._node, "CACHE.SET", self._name, _bytes(key), _bytes(value), *self._lifetime,
                 *_entry_options(ttl, tags))

    def invalidate(self, key: _Bytes, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """Call it after the source has changed. If the group cannot take the invalidation, it raises Error; the node
        has then applied the invalidation, and delivers it later. With a `pipeline` of node.redis(), the invalidation
        takes effect with that transaction's other writes, or not at all."""
        _command(self._node, "CACHE.INVALIDATE", self._name, _bytes(key), pipeline=pipeline)

    def invalidate_tag(self, tag: _Bytes, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """As invalidate(), for all entries with this tag."""
        _command(self._node, "CACHE.INVALIDATETAG", self._name, _bytes(tag), pipeline=pipeline)

    def clear(self, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """As invalidate(), for all entries."""
        _command(self._node, "CACHE.CLEAR", self._name, pipeline=pipeline)
