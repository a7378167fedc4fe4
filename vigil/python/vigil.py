"""Vigil inside a Python process. docs/python.md is the guide.

    with vigil.Node(data_dir="shop") as node:
        node.set("greeting", "hello")
        print(node.get("greeting"))               # local memory: b'hello'
        node.redis().hset("cart:42", "tea", 1)    # all other commands, with redis-py

It needs only libvigil-c: the one in its wheel, the one that VIGIL_LIBRARY names, or the system's.
"""

from __future__ import annotations

import atexit
import ctypes
import ctypes.util
import datetime
import functools
import logging
import multiprocessing.util
import os
import re
import socket
import sys
import threading
import time
import typing
import urllib.parse
from ctypes import POINTER, c_char_p, c_int, c_size_t, c_uint32, c_void_p

if typing.TYPE_CHECKING:
    import redis

__all__ = ["Error", "Node", "__version__"]

_Bytes = typing.Union[str, bytes, bytearray, memoryview]  # or any other buffer
_Time = typing.Union[float, datetime.timedelta]  # a number is in seconds
_Default = typing.TypeVar("_Default")

_TIMED_OUT, _NOT_FOUND = 4, 5
_SOCKET_PATH_BYTES_MAX = 107


class Error(Exception):
    """`code` is one of vigil/c.h. After 4, the time-out, a write may still take effect."""

    def __init__(self, code: int, text: str):
        super().__init__(code, text)
        self.code = code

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
        text = _error_message(error).decode(errors="replace")
        _error_destroy(error)
        raise Error(code, text)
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
    return period if period is None or isinstance(period, str) else f"{_seconds(period):.9f}s"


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
        self._reader, self._writer = socket.socketpair()
        self._writer.setblocking(False)
        self.descriptor = self._writer.fileno()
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
            self._writer.shutdown(socket.SHUT_WR)
            self._thread.join(timeout=5)  # a handler of the application may hang

    def close(self):
        self.end()
        self._writer.close()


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
    for five seconds at most, or for its `timeout`, and then raises Error.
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
