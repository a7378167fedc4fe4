"""Takes a stamp of each node when a request begins."""

from __future__ import annotations

import contextvars
import dataclasses
import inspect
import sys
import threading
import traceback
import typing
import weakref

from asgiref.sync import SyncToAsync
from django.core.signals import request_finished, request_started
from django.urls import get_urlconf

from .._errors import Error
from .._node import Node

_CLIENT = "django.test.client"


class Page(typing.NamedTuple):
    """A page and its list of headers come from the same rendering."""

    cache: bytes
    key_prefix: str
    url_hash: str


@dataclasses.dataclass
class Request:
    stamps: dict[Node, bytes | None]
    client_thread: int | None  # The thread on which Django's test client has made this request.
    renderings: dict[Page, Rendering] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass
class Rendering:
    stamp: bytes | None  # As take() returns it. If it is empty, the rendering is not stored.
    has_missed: bool = True  # False if the site renders a page without a miss, to refresh it.
    has_stored_list: bool = False  # Whether this rendering has stored a list of headers that was missing.


# The nodes of the Cache backends, each with the name of one of its caches. A stamp holds for all caches of its node.
_nodes: dict[Node, bytes] = {}
_request: contextvars.ContextVar[Request | None] = contextvars.ContextVar("vigil_request", default=None)
# Under ASGI, Django 5 sends request_started in a task of its own, whose context variables the request never sees.
_requests_of_asgi: weakref.WeakKeyDictionary[object, Request] = weakref.WeakKeyDictionary()


def _begin_request(sender: object, **_: object) -> None:
    if _is_nested(sender):
        return
    request = Request({node: take(node, cache) for node, cache in _nodes.copy().items()},
                      threading.get_ident() if getattr(sender, "__module__", None) == _CLIENT else None)
    _request.set(request)
    if context := _asgi_context():
        _requests_of_asgi.setdefault(context, request)


def _end_request(sender: object, **_: object) -> None:
    if _is_nested(sender):
        return
    _request.set(None)
    if context := _asgi_context():
        _requests_of_asgi.pop(context, None)


request_started.connect(_begin_request)
request_finished.connect(_end_request)


def add_node(node: Node, cache: bytes) -> None:
    _nodes.setdefault(node, cache)


def take(node: Node, cache: bytes) -> bytes | None:
    """Returns an empty stamp if the host does not answer, and None for a host of version 0.8, which has no stamps."""
    try:
        return None if node._caches.has_old_host() else bytes(node._caches.ask("CACHE.STAMP", cache))
    except Error:
        return b""


def own_request() -> Request | None:
    request = _requests_of_asgi.get(context, _request.get()) if (context := _asgi_context()) else _request.get()
    # The client returns to its job without a signal if the response is a stream.
    has_returned = request and request.client_thread and _CLIENT not in _calling_modules(request.client_thread)
    return None if has_returned else request


def of_request(node: Node) -> bytes | None:
    """Returns what take() returned when the caller's request began. Returns an empty stamp if the caller has no request,
    or one that is older than the node: nobody knows then what has changed since the caller's reads."""
    return request.stamps.get(node, b"") if (request := own_request()) else b""


def is_in_unannounced_request() -> bool:
    """Django imports a backend at its first use, so a request's signal may have come too early. Django sets the URL
    configuration for the time of a request, but a job may set it, too."""
    may_serve = "django.core.wsgi" in sys.modules or "django.core.asgi" in sys.modules
    return bool(may_serve and get_urlconf())


def _is_nested(sender: object) -> bool:
    """Tells whether a view has caused the signal, by a request of its own or by closing a response."""
    modules = _calling_modules(threading.get_ident())
    if "django.core.handlers.base" in modules:
        return True
    is_from_handler = hasattr(sender, "request_class")
    return not is_from_handler and bool(_asgi_context() or "django.core.handlers.wsgi" in modules)


def _calling_modules(thread: int) -> set[object]:
    # Under gevent the caller's number is that of a greenlet, which the interpreter does not list.
    top = inspect.currentframe() if thread == threading.get_ident() else sys._current_frames().get(thread)
    return {frame.f_globals.get("__name__") for frame, _ in traceback.walk_stack(top)} if top else set()


def _asgi_context() -> object | None:
    """Returns the object that the ASGI handler of Django 4 and later makes for each request, before any signal."""
    return SyncToAsync.thread_sensitive_context.get(None)
