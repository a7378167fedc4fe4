"""The functions of libvigil-c (vigil/c.h and vigil/c/package_calls.h)."""

from __future__ import annotations

import ctypes
import ctypes.util
import functools
import os
import sys
from ctypes import POINTER, c_char_p, c_int, c_size_t, c_uint32, c_void_p

from ._arguments import option_text, time_text
from ._errors import NotFoundError, error_of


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
free = _bind("free", None, c_void_p)
_error_message = _bind("error_message", c_char_p, c_void_p)
_error_may_have_been_applied = _bind("error_may_have_been_applied", c_int, c_void_p)
_error_destroy = _bind("error_destroy", None, c_void_p)
_options_create = _bind("options_create", c_void_p)
_options_set = _bind("options_set", c_int, c_void_p, c_char_p, c_char_p, _OUT)
_options_destroy = _bind("options_destroy", None, c_void_p)
open_node = _bind("open", c_int, c_char_p, _OUT, _OUT)
wait_ready = _bind("wait_ready", c_int, c_void_p, c_uint32, _OUT)
close = _bind("close", c_int, c_void_p, _OUT)
get = _bind("get", c_int, *_KEY, _OUT, POINTER(c_size_t), _OUT)
set_key = _bind("set", c_int, *_KEY, c_char_p, c_size_t, _OUT, _OUT)
delete = _bind("delete", c_int, *_KEY, _OUT, _OUT)
metrics = _bind("metrics", c_int, c_void_p, _OUT, _OUT)
backup = _bind("backup", c_int, c_void_p, c_char_p, _OUT)
restore = _bind("restore", c_int, c_char_p, c_char_p, _OUT)
cache_open = _bind("cache_open", c_int, c_void_p, c_char_p, c_char_p, _OUT, _OUT)
cache_destroy = _bind("cache_destroy", None, c_void_p)
cache_try_hit = _bind("cache_try_hit", c_int, c_void_p, c_char_p, c_size_t, _OUT, POINTER(c_size_t))
connect = _bind("connect_within", c_int, c_void_p, c_uint32, POINTER(c_int), _OUT)
stop_host = _bind("stop_host", c_int, c_char_p, _OUT)
add_fallback = _bind("journal_add_fallback", c_int, c_char_p, c_char_p, _OUT)
remove_fallback = _bind("journal_remove_fallback", c_int, c_char_p, _OUT)

VERSION: str = _bind("version", c_char_p)().decode()


def host_program() -> str:
    with open("/proc/self/maps", encoding="utf-8", errors="surrogateescape") as maps:
        library = next(line[line.index("/"):] for line in maps if "/libvigil-c.so" in line)
    return os.path.join(os.path.dirname(library), "vigil-host")


def _succeeded(function, code, error):
    """Returns True on success, and False if the key does not exist. Raises any other error."""
    if code and code != NotFoundError.code:
        is_unknown = function in (set_key, delete) and _error_may_have_been_applied(error)
        failure = error_of(code, _error_message(error).decode(errors="replace"), is_unknown)
        _error_destroy(error)
        raise failure
    return not code


def call(function, *arguments):
    error = c_void_p()
    return _succeeded(function, function(*arguments, error), error)


def uses_gevent():
    return "gevent.monkey" in sys.modules and sys.modules["gevent.monkey"].is_module_patched("socket")


def call_and_wait(function, *arguments):
    """Like call(), for a function that may block. Under gevent it runs on a real thread, so that other greenlets
    can run."""
    if not uses_gevent():
        return call(function, *arguments)
    error = c_void_p()
    return _succeeded(function, sys.modules["gevent"].get_hub().threadpool.apply(function, (*arguments, error)), error)


def take_text(pointer):
    try:
        return ctypes.string_at(pointer).decode()
    finally:
        free(pointer)


class _Options:
    """Owns a vigil_options object of the C API."""

    def __init__(self, **values):
        self._as_parameter_ = c_void_p(_options_create())
        for name, value in values.items():
            if value is not None:
                call(_options_set, self, name.encode(), option_text(name, value).encode())

    def __del__(self, destroy=_options_destroy):
        destroy(self)


@functools.lru_cache(maxsize=256, typed=True)
def options(database, timeout, ack=None, ttl=None, freshness=None):
    return _Options(database=database, timeout=time_text(timeout), ack=ack, ttl=time_text(ttl),
                    freshness=time_text(freshness))
