"""Runs a user's programs, in a temporary directory and on free ports."""

import pathlib
import random
import signal
import socket
import subprocess
import tempfile
import unittest


def free_addresses(count):
    """The ports are below the kernel's ephemeral range, so no client takes one by chance."""
    addresses = []
    for port in random.sample(range(20000, 32000), 1000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        addresses.append(f"127.0.0.1:{port}")
        if len(addresses) == count:
            return addresses
    raise OSError("no free ports")


class ProgramTest(unittest.TestCase):
    """No program outlives its test, and no test waits for output for ever."""

    TIMEOUT_SECONDS = 240  # less than ctest's, which would not say where the test was

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        signal.signal(signal.SIGALRM, lambda *_: self.fail("timed out"))
        signal.alarm(self.TIMEOUT_SECONDS)
        self.addCleanup(signal.alarm, 0)

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(
            command, cwd=self.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, bufsize=1))
        self.addCleanup(process.kill)
        return process

    def finish(self, process):
        """Ends the input of `process`, expects success, and returns the rest of its output."""
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 0, output)
        return output
