"""The fills of cache_page and {% cache %}.

Django gets a page, renders it after a miss, and sets it. A change of the database during the rendering must keep the
page out of the cache. No load can span the rendering: a page's key depends on the response's Vary header, and a view
reads a fragment's data before the template looks for the fragment. So each request begins by taking a stamp of the node.
The set is a load that the node refuses after an invalidation since that stamp.

A job that calls a view takes the page's stamp at the miss, which precedes the view. Any other rendering without its
request's stamp may have data of any age, and is not stored."""

from __future__ import annotations

import contextvars
import inspect
import re
import traceback
import types

from .._node import Node
from . import _stamps
from ._stamps import Rendering

_PAGE_PREFIX, _FRAGMENT_PREFIX = "views.decorators.cache.", "template.cache."
_MODULES = "django.middleware.cache", "django.templatetags.cache"
# The groups are the key_prefix and the hash of the URL.
_PAGE = re.compile(r"views\.decorators\.cache\.cache_page\.(.*)\.(?:GET|HEAD)\.([0-9a-f]{32})\.[0-9a-f]{32}", re.S)
_HEADER_LIST = re.compile(r"views\.decorators\.cache\.cache_header\.(.*)\.([0-9a-f]{32})", re.S)
_MISSES_MAX = 100  # Nothing else removes a miss that no set has followed.

# The latest miss of each page outside of a request. The dictionary is never changed, because tasks share it.
_misses: contextvars.ContextVar[dict[object, Rendering]] = contextvars.ContextVar("vigil_misses", default={})


def is_fill(key: str) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return key.startswith((_PAGE_PREFIX, _FRAGMENT_PREFIX)) and bool(_frames_of_django())


def is_header_list(key: str) -> bool:
    return _HEADER_LIST.match(key) is not None


def tags_of(key: str) -> list[str]:
    """Returns the key_prefix of a page, if it has one."""
    return [page[1]] if (page := _PAGE.match(key)) and page[1] else []


def note_miss(node: Node, cache: bytes, key: str) -> None:
    if not (key.startswith(_PAGE_PREFIX) and is_fill(key)):
        return
    if request := _stamps.own_request():
        request.renderings[_page_of(cache, key)] = Rendering(_stamps.of_request(node))
        return
    # A view may have handed its request to this thread, with data that it has read.
    is_routed = any(getattr(frame.f_locals.get("request"), "resolver_match", None) for frame in _frames_of_django())
    stamp = b"" if is_routed or _stamps.is_in_unannounced_request() else _stamps.take(node, cache)
    latest = list(_misses.get().items())[1 - _MISSES_MAX:]
    _misses.set(dict([*latest, (_page_of(cache, key), Rendering(stamp))]))


def take_rendering(node: Node, cache: bytes, key: str) -> Rendering:
    """Returns the rendering that has caused the set of `key`."""
    if key.startswith(_FRAGMENT_PREFIX):
        return Rendering(_stamps.of_request(node))
    page, refresh = _page_of(cache, key), Rendering(_stamps.of_request(node), has_missed=False)
    if request := _stamps.own_request():  # It may set its page twice: by cache_page, and by the site's middleware.
        return request.renderings.setdefault(page, refresh)
    misses = dict(_misses.get())
    rendering = misses.pop(page, refresh)
    if not is_header_list(key):
        _misses.set(misses)
    return rendering


def _frames_of_django() -> list[types.FrameType]:
    return [frame for frame, _ in traceback.walk_stack(inspect.currentframe()) if frame.f_globals.get("__name__") in _MODULES]


def _page_of(cache: bytes, key: str) -> object:
    """A page and its list of headers come from the same rendering."""
    return (cache, *match.groups()) if (match := _PAGE.match(key) or _HEADER_LIST.match(key)) else (cache, key)
