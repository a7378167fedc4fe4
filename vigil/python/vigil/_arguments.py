"""Converts the arguments of calls."""

from __future__ import annotations

import datetime
import math
import os
import typing

from ._errors import InvalidArgumentError

Bytes = typing.Union[str, bytes, bytearray, memoryview]  # or any other buffer
Time = typing.Union[float, datetime.timedelta]  # a number is in seconds
Path = typing.Union[str, bytes, "os.PathLike[str]"]
Ack = typing.Union[typing.Literal["memory", "disk", "quorum", "quorum-durable", "in-sync", "in-sync-durable"], int]


def to_bytes(data):
    if isinstance(data, bytes):
        return data
    return data.encode() if isinstance(data, str) else memoryview(data).tobytes()


def to_seconds(period):
    if period != period:  # No deadline that is computed from a NaN ever passes.
        raise InvalidArgumentError("a time is NaN; allowed: a number of seconds, or a timedelta")
    return period.total_seconds() if isinstance(period, datetime.timedelta) else period


def time_text(period):
    if period is None or isinstance(period, (str, bytes)):
        return period
    return "inf" if period == math.inf else f"{to_seconds(period):.9f}s"


def option_text(name, value):
    if isinstance(value, bool):
        value = "yes" if value else "no"
    elif isinstance(value, datetime.timedelta):
        value = time_text(value)
    elif isinstance(value, dict):
        value = ",".join(f"{key}={each}" for key, each in value.items())
    elif isinstance(value, (list, tuple)):
        value = ",".join(value)
    elif isinstance(value, (bytes, os.PathLike)):
        value = os.fsdecode(value)
    if value is None or "\n" in str(value) or "\0" in str(value):
        raise ValueError(f"{name} must be one line of text")
    return str(value)


def option_line(name, value):
    if name.endswith("secret") and isinstance(value, (list, tuple)) and value:
        return "".join(option_line(name, each) for each in value)
    return f"{name} {option_text(name, value)}\n"


def to_ms(period):
    return math.ceil(min(round(to_seconds(period) * 1000, 3), 1e12))  # Infinity is capped at about 30 years.
