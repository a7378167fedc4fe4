"""Binds the end of a guard to Django's transactions."""

from __future__ import annotations

import contextlib
import logging
import typing
import weakref

from django.db import connections

from .._change_guard import ChangeGuard
from .._errors import Error, is_transient

# Each guard that waits for a commit holds a socket. Further ones are left to the group, which ends them at their limit.
_PENDING_MAX = 100
_pending: weakref.WeakSet[ChangeGuard] = weakref.WeakSet()


@contextlib.contextmanager
def until_commit(guard: ChangeGuard, fallback: typing.Callable[[], None] | None) -> typing.Iterator[None]:
    """Opens `guard` for the block and its transactions. In an outage, runs the block all the same if there is a
    `fallback`, which then takes the place of the guard's end."""
    try:
        guard.__enter__()
    except Error as error:
        if fallback is None or not is_transient(error):
            raise
        logging.getLogger("vigil").warning("a change is not guarded: %s", error)
    else:
        fallback = None
    try:
        yield
    except BaseException:
        if fallback is None:
            guard.drop()
        else:
            _after_each_commit(fallback)  # A part of the change may still be committed.
        raise
    if fallback is not None:
        _after_each_commit(fallback)
        return
    _pending.add(guard)
    # If Django forgets the callback, the guard's connection is closed, which drops the guard.
    if len(_pending) > _PENDING_MAX or not _after_commit(lambda: guard.__exit__(None, None, None)):
        guard.drop()


def _after_each_commit(invalidate: typing.Callable[[], None]) -> None:
    """Calls `invalidate` now and after each commit, because one database may commit while another rolls back."""
    for each in connections.all():
        if each.in_atomic_block:
            each.on_commit(invalidate)
    invalidate()


def _after_commit(finish: typing.Callable[[], object]) -> bool:
    """Calls `finish` once this thread's outermost atomic block has committed on each database, or at once if there
    is none. After a rollback it forgets `finish` instead. Returns False, and does nothing, if a database is in a manual
    transaction, whose commit Django does not report."""
    databases = [each for each in connections.all() if each.connection is not None]
    if any(not (each.commit_on_exit if each.in_atomic_block else each.autocommit) for each in databases):
        return False
    pending = [each for each in databases if each.in_atomic_block]
    left = len(pending)

    def note_commit() -> None:
        nonlocal left
        if (left := left - 1) == 0:
            finish()

    for each in pending:
        each.on_commit(note_commit)
    if not pending:
        finish()
    return True
