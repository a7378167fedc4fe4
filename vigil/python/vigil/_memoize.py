"""The decorator of Cache.memoize."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import enum
import functools
import hashlib
import inspect
import sys
import typing
import uuid

from ._arguments import to_bytes
from ._cache_read import CacheEntry

_Result = typing.TypeVar("_Result", covariant=True)
# The types whose repr() is the same in every process, and differs for different values.
_PLAIN = (type(None), int, float, str, bytes, datetime.date, datetime.timedelta, decimal.Decimal, enum.Enum, uuid.UUID)


class Memoized(typing.Protocol[_Result]):
    def __call__(self, *arguments: typing.Any, **named: typing.Any) -> _Result: ...

    def key(self, *arguments: typing.Any, **named: typing.Any) -> bytes:
        """Returns the cache key for these arguments, which can be passed to Cache.invalidate."""


def _check_plain(value):
    if isinstance(value, (tuple, list, dict)):
        for each in value.items() if isinstance(value, dict) else value:
            _check_plain(each)
    elif not isinstance(value, _PLAIN):
        raise TypeError(f"no key can be made of a {type(value).__name__}; give memoize a function as `key`")


def _signature_of(function: typing.Callable[..., object]) -> inspect.Signature:
    if sys.version_info >= (3, 14):
        import annotationlib
        # By default the annotations would be evaluated, and they may name types that only a type checker imports.
        return inspect.signature(function, annotation_format=annotationlib.Format.STRING)
    return inspect.signature(function)


def memoize(cache, function, key, entry):
    if key is None and (not inspect.isfunction(inspect.unwrap(function, stop=inspect.ismethod))
                        or "<" in function.__qualname__):
        raise TypeError("a bound method, a lambda or a nested function has no unique name; give memoize a `key`")
    signature, prefix = _signature_of(function), f"{function.__module__}.{function.__qualname__}:".encode()

    def key_of(*arguments, **named):
        if key is not None:
            return prefix + to_bytes(key(*arguments, **named))
        bound = signature.bind(*arguments, **named)
        bound.apply_defaults()
        _check_plain(values := (bound.args, sorted(bound.kwargs.items())))
        return prefix + hashlib.sha256(ascii(values).encode()).hexdigest().encode()

    def entry_of(result):
        if result is None:
            return CacheEntry(None, tags=entry.tags)
        return result if isinstance(result, CacheEntry) else dataclasses.replace(entry, value=result)

    def call(*arguments, **named):
        return cache.get(key_of(*arguments, **named), lambda: entry_of(function(*arguments, **named)))

    async def call_async(*arguments, **named):
        async def load():
            return entry_of(await function(*arguments, **named))

        return await cache.get_async(key_of(*arguments, **named), load)

    memoized: typing.Any = functools.wraps(function)(call_async if inspect.iscoroutinefunction(function) else call)
    memoized.key = key_of
    return memoized
