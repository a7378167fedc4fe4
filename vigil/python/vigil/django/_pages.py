"""The fills of cache_page and {% cache %}.

Django gets a page, renders it after a miss, and sets it. A change of the database during the rendering must keep the
page out of the cache. No load can span the rendering: a page's key depends on the response's Vary header, and a view
reads a fragment's data before the template looks for the fragment. So each request begins by taking a stamp of the node.
The set is a load that the node refuses after an invalidation since that stamp.

A job that calls a view takes the page's stamp at the miss, which precedes the view. Any other rendering without its
request's stamp may have data of any age, and is not stored."""

from __future__ import annotations

import contextlib
import inspect
import re
import traceback
import types
import typing

from django.conf import settings

from .._node import Node
from . import _stamps
from ._stamps import Page, Rendering

_PAGE_PREFIX, _FRAGMENT_PREFIX = "views.decorators.cache.", "template.cache."
_MODULES = "django.middleware.cache", "django.templatetags.cache"
# The groups are the key_prefix and the hash of the URL.
_PAGE = re.compile(r"views\.decorators\.cache\.cache_page\.(.*)\.(?:GET|HEAD)\.([0-9a-f]{32})\.[0-9a-f]{32}", re.S)
_HEADER_LIST = re.compile(r"views\.decorators\.cache\.cache_header\.(.*)\.([0-9a-f]{32})", re.S)
_PAGES_MAX = 100  # A task that outlives its request can look for pages for ever.


def is_fill(key: str) -> bool:
    """The key alone does not tell, because an application may set such a key to replace a fragment."""
    return key.startswith((_PAGE_PREFIX, _FRAGMENT_PREFIX)) and bool(_frames_of_django())


def is_of_page(key: object) -> bool:
    return isinstance(key, str) and key.startswith(_PAGE_PREFIX)


def is_header_list(key: str) -> bool:
    return _HEADER_LIST.match(key) is not None


def tag(key: str, response: typing.Any) -> list[str]:
    """Returns the tags of a page, and notes them in its response.

    A page may be the copy of another, as when the site's middleware stores the response of cache_page. So it also has
    the prefix of each page that its request has looked for. The note brings a prefix from another thread, and is
    pickled with the page."""
    if not (match := _PAGE.match(key)):
        return []
    pages = list(request.renderings) if (request := _stamps.own_request()) else []
    tags = sorted({match[1], str(settings.CACHE_MIDDLEWARE_KEY_PREFIX), *(page.key_prefix for page in pages),
                   *getattr(response, "vigil_tags", ())} - {""})
    with contextlib.suppress(AttributeError):  # A backend that wraps this one may pass the page as bytes.
        response.vigil_tags = tags
    return tags


def note_lookup(node: Node, cache: bytes, key: str, has_missed: bool) -> None:
    page = _page_of(cache, key)
    if request := _stamps.own_request():
        if has_missed or page not in request.renderings:
            request.renderings[page] = Rendering(_stamps.of_request(node), has_missed)
        if len(request.renderings) > _PAGES_MAX:
            request.stamps.clear()  # Without its renderings, the request would store pages that lack tags.
            request.renderings.clear()
    elif has_missed and (http_request := _http_request()) is not None:
        # A view may have handed its request to this thread, with data that it has read.
        is_of_view = getattr(http_request, "resolver_match", None) or _stamps.is_in_unannounced_request()
        _misses(http_request, page).append(Rendering(b"" if is_of_view else _stamps.take(node, cache)))


def take_rendering(node: Node, cache: bytes, key: str) -> Rendering:
    """Returns the rendering that has caused the set of `key`."""
    if key.startswith(_FRAGMENT_PREFIX):
        return Rendering(_stamps.of_request(node))
    page, refresh = _page_of(cache, key), Rendering(_stamps.of_request(node), has_missed=False)
    if request := _stamps.own_request():  # It may set its page twice: by cache_page, and by the site's middleware.
        return request.renderings.setdefault(page, refresh)
    if (http_request := _http_request()) is None or not (misses := _misses(http_request, page)):
        return refresh
    oldest = misses[0]  # A job may reuse its request object, and render the responses in any order.
    if not is_header_list(key):
        misses.pop()
    return oldest


def _misses(http_request: object, page: Page) -> list[Rendering]:
    """Returns the misses of a job that no set has followed yet."""
    pages: dict[Page, list[Rendering]] = vars(http_request).setdefault("vigil_misses", {})
    return pages.setdefault(page, [])


def _http_request() -> object | None:
    """Returns the request object for which Django's middleware calls the cache."""
    return next((frame.f_locals["request"] for frame in _frames_of_django() if "request" in frame.f_locals), None)


def _frames_of_django() -> list[types.FrameType]:
    return [frame for frame, _ in traceback.walk_stack(inspect.currentframe()) if frame.f_globals.get("__name__") in _MODULES]


def _page_of(cache: bytes, key: str) -> Page:
    return Page(cache, *match.groups()) if (match := _PAGE.match(key) or _HEADER_LIST.match(key)) else Page(cache, "", key)
