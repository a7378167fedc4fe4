"""Cache backends and a session engine for Django. docs/django.md has the settings.

LOCATION names the cache. OPTIONS are those of vigil.Node, which is always shared.
"""

from ._cache import Cache, IncrementError
from ._durable_cache import DurableCache
from ._lock import CacheLock, LockError, LockNotOwnedError
from ._sessions import SessionStore

__all__ = ["Cache", "CacheLock", "DurableCache", "IncrementError", "LockError", "LockNotOwnedError", "SessionStore"]
