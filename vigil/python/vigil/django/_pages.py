"""The fills of cache_page and {% cache %}.

Django gets a page, renders it after a miss, and sets it. A change of the database during the rendering must keep the
page out of the cache. No load can span the rendering: a page's key depends on the response's Vary header, and a view
reads a fragment's data before the template looks for the fragment. So each request begins by taking a stamp of the node.
The set is a load that the node refuses after an invalidation since that stamp.

A job that calls a view takes the page's stamp at the miss, which precedes the view. Any other rendering without its
request's stamp may have data of any age, and is not stored."""

from __future__ import annotations

import contextlib
import contextvars
import inspect
import re
import traceback
import types
import typing

from .._node import Node
from . import _stamps
from ._stamps import Page, Rendering

_PAGE_PREFIX, _FRAGMENT_PREFIX = "views.decorators.cache.", "template.cache."
_MODULES = "django.middleware.cache", "django.templatetags.cache"
# The groups are the key_prefix and the hash of the URL.
_PAGE = re.compile(r"views\.decorators\.cache\.cache_page\.(.*)\.(?:GET|HEAD)\.([0-9a-f]{32})\.[0-9a-f]{32}", re.S)
_HEADER_LIST = re.compile(r"views\.decorators\.cache\.cache_header\.(.*)\.([0-9a-f]{32})", re.S)
_PAGES_MAX = 100  # A job, or a task that outlives its request, can look for pages for ever.

# The misses of a job that no set has followed yet. The dictionary is never changed, because tasks share it.
_misses: contextvars.ContextVar[dict[Page, Rendering]] = contextvars.ContextVar("vigil_misses", default={})


def is_fill(key: str) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return key.startswith((_PAGE_PREFIX, _FRAGMENT_PREFIX)) and bool(_frames_of_django())


def is_of_page(key: object) -> bool:
    return isinstance(key, str) and key.startswith(_PAGE_PREFIX)


def is_header_list(key: str) -> bool:
    return _HEADER_LIST.match(key) is not None


def tag(key: str, response: typing.Any) -> list[str]:
    """Returns the tags of a page, and notes them in its response.

    The site's middleware stores a second copy of a page of cache_page, and either key_prefix must delete both. So the
    other prefixes under which this request has looked for the URL count, too. The note brings a prefix to the outer
    copy from another thread or URL, and is pickled with the page."""
    if not (match := _PAGE.match(key)):
        return []
    pages = list(request.renderings) if (request := _stamps.own_request()) else []
    prefixes = {match[1], *(page.key_prefix for page in pages if page.url_hash == match[2])}
    tags = sorted(prefixes.union(getattr(response, "vigil_tags", ())) - {""})
    with contextlib.suppress(AttributeError):  # A backend that wraps this one may pass the page as bytes.
        response.vigil_tags = tags
    return tags


def note_lookup(node: Node, cache: bytes, key: str, has_missed: bool) -> None:
    page = _page_of(cache, key)
    if request := _stamps.own_request():
        if len(request.renderings) > _PAGES_MAX:
            request.stamps.clear()  # Without its renderings, the request would store pages that lack tags.
            request.renderings.clear()
        if has_missed or page not in request.renderings:
            request.renderings[page] = Rendering(_stamps.of_request(node), has_missed)
    elif has_missed and is_fill(key) and page not in _misses.get():  # The rendering of an earlier miss may still be set.
        # A view may have handed its request to this thread, with data that it has read.
        is_routed = any(getattr(frame.f_locals.get("request"), "resolver_match", None) for frame in _frames_of_django())
        stamp = b"" if is_routed or _stamps.is_in_unannounced_request() else _stamps.take(node, cache)
        latest = list(_misses.get().items())[1 - _PAGES_MAX:]
        _misses.set(dict([*latest, (page, Rendering(stamp))]))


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


def _page_of(cache: bytes, key: str) -> Page:
    return Page(cache, *match.groups()) if (match := _PAGE.match(key) or _HEADER_LIST.match(key)) else Page(cache, "", key)
