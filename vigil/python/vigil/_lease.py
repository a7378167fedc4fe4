"""Renews the lease of a lock or a job."""

from __future__ import annotations

import os
import threading

from ._errors import Error, is_transient
from ._waiting import now


class Lease:
    """After start(), calls `renew` periodically on a thread until `renew` returns False. As in
    vigil/internal/recipes/lease.h, the lease counts from the moment before each request was sent. `sent` is that
    moment for the request that acquired the lease."""

    def __init__(self, seconds, sent, renew):
        self._seconds, self._renew, self._process = seconds, renew, os.getpid()
        self._mutex, self._ended = threading.Lock(), threading.Event()
        self._ends_at, self._renew_at = sent + seconds, sent + seconds / 4

    def start(self):
        """Starts the renewals. An exception may interrupt this method at any point, so the caller must already have
        arranged to call end()."""
        if now() >= self._renew_at:  # The acquisition took so long that a renewal is already due.
            self._try_to_renew(revives=True)
        threading.Thread(target=self._keep, name="vigil-lease", daemon=True).start()

    def is_ours(self):
        """Returns whether this process acquired the lease. False in a forked child."""
        return os.getpid() == self._process

    def is_valid(self):
        if not self.is_ours():
            return False
        with self._mutex:
            return not self._ended.is_set() and now() < self._ends_at

    def end(self):
        if self.is_ours():
            self._ended.set()

    def _keep(self):
        while not self._ended.wait(max(self._renew_at - now(), 0)) and self.is_valid():
            # An expired lease must stay expired, because the application may have seen the loss.
            self._try_to_renew(revives=False)

    def _try_to_renew(self, revives):
        sent = now()
        try:
            if not self._renew():
                self.end()
        except Error as error:
            if not is_transient(error):
                self.end()
            self._renew_at = sent + self._seconds / 16
            return
        with self._mutex:
            if revives or now() < self._ends_at:
                self._ends_at, self._renew_at = sent + self._seconds, sent + self._seconds / 4
