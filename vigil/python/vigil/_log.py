"""The log of an embedded node."""

from __future__ import annotations

import logging
import os
import socket
import threading


class Log:
    """Forwards a node's log to the logger "vigil". The lines travel through a socket, because a callback from one
    of the library's threads could run while the interpreter is shutting down."""

    _LEVELS = {"debug": logging.DEBUG, "notice": logging.INFO}

    def __init__(self):
        self._reader, writer = socket.socketpair()
        writer.setblocking(False)
        # Keep a raw descriptor, because the interpreter would close a socket object at exit, before the node
        # closes.
        self.descriptor = writer.detach()
        self._process = os.getpid()
        self._thread = threading.Thread(target=self._forward, name="vigil-log", daemon=True)
        self._thread.start()

    def _forward(self):
        with self._reader, self._reader.makefile(encoding="utf-8", errors="replace") as lines:
            for line in lines:
                severity, _, text = line.rstrip("\n").partition(" ")
                logging.getLogger("vigil").log(self._LEVELS.get(severity, logging.WARNING), "%s", text)

    def end(self):
        """Forwards the lines written so far, and then stops forwarding. The descriptor stays open."""
        if self._process == os.getpid():
            with socket.socket(fileno=os.dup(self.descriptor)) as writer:
                writer.shutdown(socket.SHUT_WR)
            self._thread.join(timeout=5)  # Bounded, because one of the application's log handlers may hang.

    def close(self):
        self.end()
        os.close(self.descriptor)
