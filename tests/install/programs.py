"""Runs a user's programs, in a temporary directory and on free ports."""

import contextlib
import importlib
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest


def import_vigil():
    """The package of this repository with the library that the first argument names, also for child processes."""
    here = pathlib.Path(__file__).resolve().parent
    package = here.parents[1] / "vigil/python"
    os.environ.update(VIGIL_LIBRARY=os.path.abspath(sys.argv[1]), PYTHONPATH=f"{package}:{here}:{here.parent / 'python'}",
                      PYTHONDONTWRITEBYTECODE="1")
    sys.path.append(str(package))
    return importlib.import_module("vigil")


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


def until(condition):
    while not (result := condition()):
        time.sleep(0.01)
    return result


def hosts_in(directory):
    """The ids of the vigil-host processes that openers have started for `directory`, or for one within it."""
    found = []
    for process in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if b"--spawned-for\0" + bytes(directory.resolve()) in pathlib.Path("/proc", process, "cmdline").read_bytes():
                found.append(int(process))
    return found


def pause_host_in(directory):
    [host] = hosts_in(directory)
    os.kill(host, signal.SIGSTOP)

    def has_stopped():
        with contextlib.suppress(OSError):  # a thread has ended
            return all("stopped" in each.read_text() for each in pathlib.Path(f"/proc/{host}/task").glob("*/status"))
    until(has_stopped)
    return host


def kill_hosts_in(directory):
    """Returns when they have ended, although an attached process may have started others."""
    for host in hosts_in(directory):
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            os.kill(host, signal.SIGKILL)
            until(lambda: os.listdir(f"/proc/{host}/task") == [str(host)]
                  and "zombie" in pathlib.Path(f"/proc/{host}/status").read_text())


class ProgramTest(unittest.TestCase):
    """No program outlives its test, and no test waits for output for ever."""

    TIMEOUT_SECONDS = 240  # less than ctest's, which would not say where the test was

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        signal.signal(signal.SIGALRM, lambda *_: self.fail("timed out"))
        signal.alarm(self.TIMEOUT_SECONDS)
        self.addCleanup(signal.alarm, 0)
        self.addCleanup(until, lambda: kill_hosts_in(self.directory) or not hosts_in(self.directory))

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(
            command, cwd=self.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, bufsize=1))
        self.addCleanup(process.kill)
        return process

    def start_python(self, code):
        return self.start(sys.executable, "-B", "-c", "import os, sys, threading, vigil\n" + code)

    def run_python(self, code):
        return self.finish(self.start_python(code))

    def finish(self, process):
        """Ends the input of `process`, expects success, and returns the rest of its output."""
        output, _ = process.communicate()
        self.assertEqual(process.returncode, 0, output)
        return output
