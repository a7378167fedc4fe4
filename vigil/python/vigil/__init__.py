"""Vigil for Python. docs/python.md is the guide.

    with vigil.Node(data_dir="shop") as node:
        node.set("greeting", "hello")
        print(node.get("greeting"))               # local memory: b'hello'
        node.redis().hset("cart:42", "tea", 1)    # all other commands, with redis-py

The package needs only libvigil-c. It loads the library named by VIGIL_LIBRARY, or else the copy in the wheel, or
else the system's copy.
"""

from ._cache import Cache, CacheEntry, Codec
from ._change_guard import CacheKey, ChangeGuard
from ._errors import (
    AbortedError, ClosedError, DeadlineExceededError, Error, FailedPreconditionError,
    InvalidArgumentError, LoadError, NotFoundError, OutcomeUnknownError, PermissionDeniedError,
    ResourceExhaustedError, StorageError, UnavailableError,
)
from ._library import VERSION as __version__
from ._lock import Lock
from ._node import Node, stop_host
from ._queue import Job, Queue
from ._rate_limiter import Decision, RateLimiter

__all__ = [
    "AbortedError", "Cache", "CacheEntry", "CacheKey", "ChangeGuard", "ClosedError", "Codec",
    "DeadlineExceededError", "Decision", "Error", "FailedPreconditionError", "InvalidArgumentError", "Job", "LoadError",
    "Lock", "Node", "NotFoundError", "OutcomeUnknownError", "PermissionDeniedError", "Queue",
    "RateLimiter", "ResourceExhaustedError", "StorageError", "UnavailableError", "__version__",
    "stop_host",
]
