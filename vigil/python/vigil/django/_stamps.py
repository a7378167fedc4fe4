"""Takes a stamp of each node when a request begins, and finds the stamp from which a rendering counts."""

from __future__ import annotations

import contextvars
import itertools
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


class _Stamps(typing.Dict[Node, typing.Optional[bytes]]):
    """The stamps of one request. Unlike a dict, it can have a weak reference."""


# The stamps of the running requests, oldest first. Only their contexts keep them alive.
_running: weakref.WeakValueDictionary[int, _Stamps] = weakref.WeakValueDictionary()
_request_numbers = itertools.count()
# The nodes of the Cache backends, each with the name of one of its caches. A stamp holds for all caches of its node.
_nodes: dict[Node, bytes] = {}
# For each node, the requests that were running when it was added, and so have no stamp of it.
_earlier_requests: dict[Node, set[object]] = {}
# Under ASGI, Django 5 sends request_started in a task of its own, whose context variables the request never sees.
_stamps_of_asgi: weakref.WeakKeyDictionary[object, _Stamps] = weakref.WeakKeyDictionary()
_stamps: contextvars.ContextVar[_Stamps | None] = contextvars.ContextVar("vigil_stamps", default=None)


def _begin_request(**_: object) -> None:
    stamps = _Stamps({node: _stamp_of(node, cache) for node, cache in _nodes.copy().items()})
    _running[next(_request_numbers)] = stamps
    _stamps.set(stamps)
    if request := _asgi_request():
        _stamps_of_asgi[request] = stamps


def _end_request(**_: object) -> None:
    _stamps.set(None)
    if request := _asgi_request():
        _stamps_of_asgi.pop(request, None)
    _forget_ended_requests()


request_started.connect(_begin_request)
request_finished.connect(_end_request)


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
    frames = {frame for top in sys._current_frames().values() for frame, _ in traceback.walk_stack(top)
              if frame.f_globals.get("__name__") == "django.core.handlers.wsgi"}
    return {*frames, *SyncToAsync.context_to_thread_executor.keyrefs()}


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


def of_own_request() -> _Stamps | None:
    return _stamps_of_asgi.get(request, _stamps.get()) if (request := _asgi_request()) else _stamps.get()


def _stamps_of_request(node: Node) -> _Stamps | None:
    """A thread without a request may be working for any running request, and so takes the oldest one's stamps. Returns
    None if no request is running."""
    if (stamps := of_own_request()) is not None:
        return stamps
    _forget_ended_requests()
    # Django sets the URL configuration for the time of a request. Another thread may be in the middle of add_node.
    if get_urlconf() or _earlier_requests.get(node, True):
        return _Stamps()
    if "django.core.wsgi" in sys.modules and threading.get_ident() not in sys._current_frames():
        return _Stamps()  # Under gevent, _requests_in_handlers cannot see the other requests.
    return next((stamps for each in _running.valuerefs() if (stamps := each()) is not None), None)
