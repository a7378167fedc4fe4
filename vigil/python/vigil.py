"""Vigil inside a Python process. Copy this file; it needs only libvigil-c.

    with vigil.Node(data_dir="shop") as node:
        node.set("greeting", "hello")
        print(node.get("greeting"))               # local memory: b'hello'
        node.redis().hset("cart:42", "tea", 1)    # all other commands, with redis-py

The variable VIGIL_LIBRARY names the library if it is not installed.
"""

import ctypes
import ctypes.util
import multiprocessing.util
import os
import re
import socket
import time
from ctypes import POINTER, byref, c_char_p, c_int, c_size_t, c_uint32, c_uint64, c_void_p

_TIMED_OUT, _NOT_FOUND = 4, 5
_ACKS = {None: 0, "memory": 1, "disk": 2, "quorum": 3, "quorum-durable": 4}


class Error(Exception):
    """`code` is one of vigil/c.h. After 4, the time-out, a write may still take effect."""

    def __init__(self, code, text):
        super().__init__(code, text)
        self.code = code

    def __str__(self):
        return self.args[1]


class _Error(ctypes.Structure):
    _fields_ = [("code", c_int), ("text", ctypes.c_char * 508)]


_library = ctypes.CDLL(
    os.environ.get("VIGIL_LIBRARY") or ctypes.util.find_library("vigil-c") or "libvigil-c.so")
_library.vigil_free.argtypes, _library.vigil_free.restype = [c_void_p], None


def _function(name, *types):
    """Calls return False if the key does not exist, and raise other errors."""
    function = getattr(_library, name)
    function.argtypes = [*types, POINTER(_Error)]

    def call(*arguments):
        error = _Error()
        code = function(*arguments, error)
        if code and code != _NOT_FOUND:
            raise Error(code, error.text.decode(errors="replace"))
        return not code
    return call


_KEY = c_void_p, c_char_p, c_size_t
_open = _function("vigil_open", c_char_p, POINTER(c_void_p))
_wait_until_ready = _function("vigil_wait_until_ready", c_void_p, c_uint32)
_close = _function("vigil_close", c_void_p)
_get = _function("vigil_get", *_KEY, POINTER(c_void_p), POINTER(c_size_t))
_set = _function("vigil_set", *_KEY, c_char_p, c_size_t, c_uint64, c_int)
_delete = _function("vigil_delete", *_KEY, c_int)
_connect = _function("vigil_connect", c_void_p, POINTER(c_int))


def _bytes(text):
    return text.encode() if isinstance(text, str) else text


def _milliseconds(seconds, most):
    if not 0 <= seconds * 1000 <= most:
        raise ValueError(f"{seconds} seconds are out of range")
    return round(seconds * 1000)


def _line(name, value):
    if name == "secret" and isinstance(value, (list, tuple)) and value:
        return "".join(_line(name, each) for each in value)
    if isinstance(value, bool):
        value = "yes" if value else "no"
    elif isinstance(value, dict):
        value = ",".join(f"{key}={each}" for key, each in value.items())
    elif isinstance(value, (list, tuple)):
        value = ",".join(value)
    elif isinstance(value, bytes):
        value = value.decode()
    if value is None or "\n" in str(value) or "\0" in str(value):
        raise ValueError(f"{name} must be one line of text")
    return f"{name} {value}\n"


class Node:
    """Open until close() or the exit. Thread-safe. Keys and values are bytes, or text that is encoded as UTF-8."""

    def __init__(self, **options):
        """The options are those of vigil_open in vigil/c.h."""
        self._node = c_void_p()
        lines = "".join(map(_line, options, options.values()))
        try:
            _open(lines.encode(), byref(self._node))
        except Error as error:
            def name(number):
                return "the option " + lines.split("\n")[int(number[1]) - 1].split(" ")[0]
            raise Error(error.code, re.sub(r"line (\d+) of the options", name, str(error))) from None
        if multiprocessing.parent_process():  # such a child ends without C's exit()
            multiprocessing.util.Finalize(None, self.close, exitpriority=0)

    def wait_until_ready(self, seconds=30):
        end = time.monotonic() + _milliseconds(seconds, 2**32 - 1) / 1000
        while True:  # in steps, between which Python handles Ctrl-C
            left = max(end - time.monotonic(), 0)
            try:
                _wait_until_ready(self._node, round(min(left, 0.1) * 1000))
                return
            except Error as error:
                if left <= 0.1 or error.code != _TIMED_OUT:
                    raise

    def get(self, key):
        """None: there is no such key."""
        key, value, size = _bytes(key), c_void_p(), c_size_t()
        if not _get(self._node, key, len(key), value, size):
            return None
        try:
            return ctypes.string_at(value, size.value)
        finally:
            _library.vigil_free(value)

    def set(self, key, value, ttl=None, ack=None):
        """`ttl` is in seconds. `ack` is "memory", "disk", "quorum" or "quorum-durable"."""
        key, value = _bytes(key), _bytes(value)
        ttl_ms = 0 if ttl is None else max(_milliseconds(ttl, 2**63 - 1), 1)
        _set(self._node, key, len(key), value, len(value), ttl_ms, _ACKS[ack])

    def delete(self, key, ack=None):
        """Returns whether the key existed."""
        key = _bytes(key)
        return _delete(self._node, key, len(key), _ACKS[ack])

    def connect(self):
        """A socket that speaks Redis' protocol."""
        descriptor = c_int()
        _connect(self._node, descriptor)
        return socket.socket(fileno=descriptor.value)

    def redis(self, **options):
        """A client of redis-py for this node. The options are those of its connections."""
        import redis  # pylint: disable=import-outside-toplevel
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

    def close(self):
        _close(self._node)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
