"""Makes a Django job with FAIL_OPEN deliver its writes before it ends, or fail.

A CacheNode needs no volume, so its journal may end with the job's container. A write that the journal keeps is
therefore not safe. A web worker is no job: its host outlives it, and a worker that waited at its end would delay its
successor.
"""

from __future__ import annotations

import atexit
import ctypes
import logging
import os

from django.core.signals import request_finished

from ._journal import Journal
from ._waiting import When

_DELIVERY_SECONDS = 30  # Longer than a group takes to form if all its addresses answer.
_owed: set[tuple[int, Journal]] = set()  # With the process id, because a forked child does not owe its parent's writes.
_web_workers: set[int] = set()


def deliver_before_exit(journal: Journal) -> None:
    """Notes that `journal`, which is that of a CacheNode, keeps a write of this process."""
    _owed.add((os.getpid(), journal))


def _note_request(sender: type | None, **_: object) -> None:
    # A job may render pages with Django's test client.
    if sender is not None and not sender.__module__.startswith("django.test"):
        _web_workers.add(os.getpid())


def _await_delivery() -> None:
    journals = [journal for process, journal in list(_owed) if process == os.getpid() and process not in _web_workers]
    is_delivered = False
    try:
        is_delivered = When(lambda: all(map(Journal.is_delivered, journals))).wait(_DELIVERY_SECONDS)
    finally:  # Ctrl-C ends the wait, but not the failure.
        if not is_delivered:
            logging.getLogger("vigil").error(
                "a cache write of this process has failed, and this machine still keeps writes for the group. So other "
                "machines may serve old values. The writes are delivered later only if the socket_dir remains")
            _fail_at_exit()


def _fail_at_exit() -> None:
    """Makes the exit status 1. Python's own exit handlers cannot change the status, and os._exit() would lose what
    the job has not flushed yet. C's exit handlers run after the interpreter has shut down."""
    libc = ctypes.CDLL(None)
    libc["__cxa_atexit"](libc["_exit"], ctypes.c_void_p(1), None)


request_finished.connect(_note_request)
atexit.register(_await_delivery)
