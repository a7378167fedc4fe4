"""Takes a stamp of each node when a request begins."""

from __future__ import annotations

import contextvars
import inspect
import sys
import traceback
import weakref

from asgiref.sync import SyncToAsync
from django.core.signals import request_finished, request_started
from django.urls import get_urlconf

from .._errors import Error
from .._node import Node

# The nodes of the Cache backends, each with the name of one of its caches. A stamp holds for all caches of its node.
_nodes: dict[Node, bytes] = {}
_stamps: contextvars.ContextVar[dict[Node, bytes | None] | None] = contextvars.ContextVar("vigil_stamps", default=None)
# Under ASGI, Django 5 sends request_started in a task of its own, whose context variables the request never sees.
_stamps_of_asgi: weakref.WeakKeyDictionary[object, dict[Node, bytes | None]] = weakref.WeakKeyDictionary()


def _begin_request(sender: object, **_: object) -> None:
    if is_nested(sender):
        return
    stamps = {node: take(node, cache) for node, cache in _nodes.copy().items()}
    _stamps.set(stamps)
    if request := _asgi_request():
        _stamps_of_asgi[request] = stamps


def _end_request(sender: object, **_: object) -> None:
    if is_nested(sender):
        return
    _stamps.set(None)
    if request := _asgi_request():
        _stamps_of_asgi.pop(request, None)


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


def of_request(node: Node) -> bytes | None:
    """Returns what take() returned when the caller's request began. Returns an empty stamp if the caller has no request,
    or one that is older than the node: nobody knows then what has changed since the caller's reads."""
    return (_own_stamps() or {}).get(node, b"")


def is_in_request() -> bool:
    """Django imports a backend at its first use, so the request's signal may have come too early. Django sets the URL
    configuration for the time of a request, but a job may set it, too."""
    may_serve = "django.core.wsgi" in sys.modules or "django.core.asgi" in sys.modules
    return _own_stamps() is not None or bool(may_serve and get_urlconf())


def is_nested(sender: object) -> bool:
    """Tells whether a view has caused the signal, by a request of the test client or by closing a response."""
    is_from_handler = hasattr(sender, "request_class")
    return not is_from_handler and bool(_asgi_request() or _is_in_wsgi_handler())


def _own_stamps() -> dict[Node, bytes | None] | None:
    return _stamps_of_asgi.get(request, _stamps.get()) if (request := _asgi_request()) else _stamps.get()


def _is_in_wsgi_handler() -> bool:
    return any(frame.f_globals.get("__name__") == "django.core.handlers.wsgi"
               for frame, _ in traceback.walk_stack(inspect.currentframe()))


def _asgi_request() -> object | None:
    """Returns the object that Django's ASGI handler makes for each request, before it sends any signal."""
    return SyncToAsync.thread_sensitive_context.get(None)
