"""Takes a stamp of each node when a request begins, and finds the stamp from which a rendering counts."""

from __future__ import annotations

import contextvars
import gc
import inspect
import sys
import threading
import traceback
import types
import typing
import weakref

import django
from asgiref.sync import SyncToAsync
from django.core.signals import request_finished, request_started
from django.urls import get_urlconf

from .._errors import Error
from .._node import Node


class _Stamps(typing.Dict[Node, typing.Optional[bytes]]):
    """The stamps of one request. Unlike a dict, it can have a weak reference."""


# The stamps of the running requests, oldest first, by their id. A request may end without a signal.
_running: weakref.WeakValueDictionary[int, _Stamps] = weakref.WeakValueDictionary()
# The nodes of the Cache backends, each with the name of one of its caches. A stamp holds for all caches of its node.
_nodes: dict[Node, bytes] = {}
# For each node, the requests that were running when it was added, and so have no stamp of it.
_earlier_requests: dict[Node, set[object]] = {}
# Under ASGI, Django 5 sends request_started in a task of its own, whose context variables the request never sees.
_stamps_of_asgi: weakref.WeakKeyDictionary[object, _Stamps] = weakref.WeakKeyDictionary()
_stamps: contextvars.ContextVar[_Stamps | None] = contextvars.ContextVar("vigil_stamps", default=None)


def _begin_request(sender: object, **_: object) -> None:
    if is_nested(sender):
        return
    stamps = _Stamps({node: _stamp_of(node, cache) for node, cache in _nodes.copy().items()})
    _running[id(stamps)] = stamps
    _stamps.set(stamps)
    if request := _asgi_request():
        _stamps_of_asgi[request] = stamps


def _end_request(sender: object, **_: object) -> None:
    if is_nested(sender):
        return
    _running.pop(id(_own_stamps()), None)  # A task that the view has started may keep them alive.
    _stamps.set(None)
    if request := _asgi_request():
        _stamps_of_asgi.pop(request, None)
    _forget_ended_requests()


request_started.connect(_begin_request)
request_finished.connect(_end_request)


def is_nested(sender: object) -> bool:
    """Tells whether a view has caused the signal, by a request of the test client or by closing a response."""
    is_from_handler = hasattr(sender, "request_class")
    return not is_from_handler and bool(_asgi_request() or _wsgi_frames(inspect.currentframe()))


def is_in_request() -> bool:
    """Django sets the URL configuration for the time of a request, but a job may set it, too."""
    may_serve = "django.core.wsgi" in sys.modules or "django.core.asgi" in sys.modules
    return _own_stamps() is not None or bool(may_serve and get_urlconf())


def add_node(node: Node, cache: bytes) -> None:
    if node not in _nodes:
        _nodes[node] = cache
        _earlier_requests[node] = _requests_in_handlers()


def _forget_ended_requests() -> None:
    for requests in filter(None, list(_earlier_requests.values())):
        requests &= _requests_in_handlers()


def _requests_in_handlers() -> set[object]:
    """Django imports a backend at its first use, so no signal may have announced the running requests. This returns the
    frames of the WSGI handler, and the objects of _asgi_request."""
    collects = gc.isenabled()
    gc.disable()  # A collection within _current_frames can deadlock Python 3.11.
    try:
        tops = sys._current_frames().values()
    finally:
        if collects:
            gc.enable()
    return {*(frame for top in tops for frame in _wsgi_frames(top)), *SyncToAsync.context_to_thread_executor.keyrefs()}


def _has_hidden_requests() -> bool:
    """_requests_in_handlers sees neither the greenlets of gevent nor the ASGI requests of Django 3."""
    is_green = threading.get_ident.__module__ != "_thread"
    return is_green and "django.core.wsgi" in sys.modules or django.VERSION < (4,) and "django.core.asgi" in sys.modules


def _wsgi_frames(top: types.FrameType | None) -> list[types.FrameType]:
    return [frame for frame, _ in traceback.walk_stack(top) if frame.f_globals.get("__name__") == "django.core.handlers.wsgi"]


def _asgi_request() -> object | None:
    """Returns the object that Django's ASGI handler makes for each request, before it sends any signal."""
    return SyncToAsync.thread_sensitive_context.get(None)


def _stamp_of(node: Node, cache: bytes) -> bytes | None:
    """Returns None for a host of version 0.8, which has no stamps."""
    try:
        return None if node._caches.has_old_host() else bytes(node._caches.ask("CACHE.STAMP", cache))
    except Error:
        return b""


def of_rendering(node: Node, cache: bytes) -> bytes | None:
    """Returns the stamp for a rendering that has just missed the cache, or None for a host of version 0.8."""
    if (stamps := _stamps_of_request(node)) is None:
        return _stamp_of(node, cache)
    if node in stamps:
        return stamps[node]
    # The request is older than the node, so nobody knows what has changed since its reads.
    return None if _stamp_of(node, cache) is None else b""


def _own_stamps() -> _Stamps | None:
    return _stamps_of_asgi.get(request, _stamps.get()) if (request := _asgi_request()) else _stamps.get()


def _stamps_of_request(node: Node) -> _Stamps | None:
    """A thread without a request may be working for any running request, and so takes the oldest one's stamps. Returns
    None if no request is running."""
    if (stamps := _own_stamps()) is not None:
        return stamps
    _forget_ended_requests()
    # Another thread may be in the middle of add_node.
    if is_in_request() or _earlier_requests.get(node, True) or _has_hidden_requests():
        return _Stamps()
    return next((stamps for each in _running.valuerefs() if (stamps := each()) is not None), None)
