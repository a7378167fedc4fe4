"""The fills of cache_page and {% cache %}.

Django gets a page, renders it after a miss, and sets it. A change of the database during the rendering must keep the
page out of the cache. No load can span the rendering: a page's key depends on the response's Vary header, and a view
reads a fragment's data before the template looks for the fragment. So each request begins by taking a stamp of the node.
The set is a load that the node refuses after an invalidation since that stamp.

Outside of a request, a page takes its stamp at its miss, which precedes its view. A fragment's data can be of any age
there, so the fragment is not stored."""

from __future__ import annotations

import contextvars
import dataclasses
import inspect
import re
import traceback

from django.core.signals import request_finished, request_started

from .._node import Node
from . import _stamps

_PAGE_PREFIX, _FRAGMENT_PREFIX = "views.decorators.cache.", "template.cache."
_MODULES = "django.middleware.cache", "django.templatetags.cache"
# The groups are the key_prefix and the hash of the URL.
_PAGE = re.compile(r"views\.decorators\.cache\.cache_page\.(.*)\.(?:GET|HEAD)\.([0-9a-f]{32})\.[0-9a-f]{32}", re.S)
_HEADER_LIST = re.compile(r"views\.decorators\.cache\.cache_header\.(.*)\.([0-9a-f]{32})", re.S)
_MISSES_MAX = 100  # Outside of a request, nothing else removes a miss that no set has followed.


@dataclasses.dataclass
class Miss:
    stamp: bytes  # If it is empty, the rendering is not stored.
    has_stored_list: bool = False  # Whether this rendering has stored a list of headers that was missing.


# The latest miss of each page in this request. The dictionary is never changed, because tasks share it.
_misses: contextvars.ContextVar[dict[tuple[object, ...], Miss]] = contextvars.ContextVar("vigil_misses", default={})


def _forget_misses(sender: object, **_: object) -> None:
    if not _stamps.is_nested(sender):
        _misses.set({})


request_started.connect(_forget_misses)
request_finished.connect(_forget_misses)


def is_fill(key: str) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return key.startswith((_PAGE_PREFIX, _FRAGMENT_PREFIX)) and any(
        frame.f_globals.get("__name__") in _MODULES for frame, _ in traceback.walk_stack(inspect.currentframe()))


def is_header_list(key: str) -> bool:
    return _HEADER_LIST.match(key) is not None


def tags_of(key: str) -> list[str]:
    """Returns the key_prefix of a page, if it has one."""
    return [page[1]] if (page := _PAGE.match(key)) and page[1] else []


def note_miss(node: Node, cache: bytes, key: str) -> None:
    if not (key.startswith(_PAGE_PREFIX) and is_fill(key)):
        return
    if (stamp := _stamps.of_request(node) if _stamps.is_in_request() else _stamps.take(node, cache)) is not None:
        latest = list(_misses.get().items())[1 - _MISSES_MAX:]
        _misses.set(dict([*latest, (_rendering_of(cache, key), Miss(stamp))]))


def take_miss(node: Node, cache: bytes, key: str) -> Miss | None:
    """Returns the miss that has caused the rendering of `key`. Returns None if the site has rendered without one, to
    refresh a page, or if the host has no stamps."""
    if key.startswith(_FRAGMENT_PREFIX):
        return None if (stamp := _stamps.of_request(node)) is None else Miss(stamp)
    misses = dict(_misses.get())
    miss = misses.pop(_rendering_of(cache, key), None)
    # A request may set its page twice: by cache_page, and by the middleware of the site.
    if not (is_header_list(key) or _stamps.is_in_request()):
        _misses.set(misses)
    return miss


def _rendering_of(cache: bytes, key: str) -> tuple[object, ...]:
    """A page and its list of headers come from the same rendering."""
    return (cache, *match.groups()) if (match := _PAGE.match(key) or _HEADER_LIST.match(key)) else (cache, key)
