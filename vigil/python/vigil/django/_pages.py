"""The fills of cache_page and {% cache %}.

Django gets a page, renders it after a miss, and sets it. A change of the database during the rendering must keep the
page out of the cache. No load can span the rendering: a page's key depends on the response's Vary header, and a view
reads a fragment's data before the template looks for the fragment. So each request begins by taking a stamp of the node.
The set is a load that the node refuses after an invalidation since that stamp."""

from __future__ import annotations

import contextvars
import dataclasses
import gc
import inspect
import itertools
import re
import traceback
import typing
import weakref

from django.core.handlers.base import BaseHandler
from django.core.signals import request_finished, request_started
from django.http import HttpRequest

from .._errors import Error
from .._node import Node

_PREFIXES = "views.decorators.cache.", "template.cache."
_MODULES = "django.middleware.cache", "django.templatetags.cache"
# The groups are the key_prefix and the hash of the URL.
_PAGE = re.compile(r"views\.decorators\.cache\.cache_page\.(.*)\.(?:GET|HEAD)\.([0-9a-f]{32})\.[0-9a-f]{32}", re.S)
_HEADER_LIST = re.compile(r"views\.decorators\.cache\.cache_header\.(.*)\.([0-9a-f]{32})", re.S)
_MISSES_MAX = 100  # Outside of a request, nothing else removes a miss that no set has followed.


@dataclasses.dataclass
class Miss:
    stamp: bytes  # Empty if the host has not answered. The node refuses such a stamp.
    has_stored_list: bool = False  # Whether this rendering has stored a list of headers that was missing.


class _Stamps(typing.Dict[Node, typing.Optional[bytes]]):
    """The stamps of one request. Unlike a dict, it can have a weak reference."""


# The stamps of the running requests, oldest first. Only their contexts keep them alive.
_running: weakref.WeakValueDictionary[int, _Stamps] = weakref.WeakValueDictionary()
_request_numbers = itertools.count()
# The nodes of the Cache backends, each with the name of one of its caches. A stamp holds for all caches of its node.
_nodes: dict[Node, bytes] = {}
# For each node, the requests that were running when it opened, and so have no stamp of it.
_earlier_requests: dict[Node, weakref.WeakSet[HttpRequest]] = {}
# These two belong to the request. Their dictionaries are never changed, because tasks share them.
_stamps: contextvars.ContextVar[_Stamps | None] = contextvars.ContextVar("vigil_stamps", default=None)
# The latest miss of each page and fragment.
_misses: contextvars.ContextVar[dict[tuple[object, ...], Miss]] = contextvars.ContextVar("vigil_misses", default={})


def _begin_request(**_: object) -> None:
    stamps = _Stamps({node: _stamp_of(node, cache) for node, cache in _nodes.copy().items()})
    _running[next(_request_numbers)] = stamps
    _stamps.set(stamps)
    _misses.set({})


def _end_request(**_: object) -> None:
    _stamps.set(None)
    _misses.set({})


request_started.connect(_begin_request)
request_finished.connect(_end_request)


def add_node(node: Node, cache: bytes) -> None:
    """Django imports a backend at its first use, so no signal may have announced the running requests. It keeps no
    list of them either. Without a handler, a request is only a script's argument for a view."""
    _nodes[node] = cache
    _earlier_requests[node] = weakref.WeakSet(_instances_of(HttpRequest) if _instances_of(BaseHandler) else ())


def _instances_of(base: type) -> list[typing.Any]:
    classes = [base]
    for each in classes:
        classes += each.__subclasses__()
    return [each for each in gc.get_referrers(*classes) if type(each) in classes]


def _stamp_of(node: Node, cache: bytes) -> bytes | None:
    """Returns None for a host of version 0.8, which has no stamps."""
    try:
        return None if node._caches.has_old_host() else bytes(node._caches.ask("CACHE.STAMP", cache))
    except Error:
        return b""


def is_fill(key: str) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return key.startswith(_PREFIXES) and any(
        frame.f_globals.get("__name__") in _MODULES for frame, _ in traceback.walk_stack(inspect.currentframe()))


def is_header_list(key: str) -> bool:
    return _HEADER_LIST.match(key) is not None


def tags_of(key: str) -> list[str]:
    """Returns the key_prefix of a page, if it has one."""
    return [page[1]] if (page := _PAGE.match(key)) and page[1] else []


def note_miss(node: Node, cache: bytes, key: str) -> None:
    if not is_fill(key):
        return
    if (stamps := _stamps_of_request(node)) and node in stamps:
        stamp = stamps[node]
    else:
        stamp = _stamp_of(node, cache)
        # The request is older than the node. A page's view has yet to run, but a fragment's has read its data.
        if stamp and stamps is not None and key.startswith("template."):
            stamp = b""
    if stamp is not None:
        latest = list(_misses.get().items())[1 - _MISSES_MAX:]
        _misses.set(dict([*latest, (_rendering_of(cache, key), Miss(stamp))]))


def _stamps_of_request(node: Node) -> _Stamps | None:
    """A thread without a request may be working for any running request, and so takes the oldest one's stamps. Returns
    None if no request is running."""
    if (stamps := _stamps.get()) is not None:
        return stamps
    if node not in _earlier_requests or _earlier_requests[node]:
        return _Stamps()
    return next((stamps for each in _running.valuerefs() if (stamps := each()) is not None), None)


def take_miss(cache: bytes, key: str) -> Miss | None:
    """Returns the miss that has caused the rendering of `key`. Returns None if the site has rendered without one, to
    refresh a page."""
    misses = dict(_misses.get())
    miss = misses.pop(_rendering_of(cache, key), None)
    # A request may set its page twice: by cache_page, and by the middleware of the site.
    if key.startswith("template.") or (_stamps.get() is None and not is_header_list(key)):
        _misses.set(misses)
    return miss


def _rendering_of(cache: bytes, key: str) -> tuple[object, ...]:
    """A page and its list of headers come from the same rendering."""
    return (cache, *match.groups()) if (match := _PAGE.match(key) or _HEADER_LIST.match(key)) else (cache, key)
