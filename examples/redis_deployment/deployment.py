"""Runs servers and sentinels on 127.0.0.1, for the demo and the tests."""

import contextlib
import ctypes
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import redis

HERE = pathlib.Path(__file__).parent
HOSTS = ["10.20.161.181", "10.20.161.80", "10.20.161.111"]  # as in the files
PASSWORD = "tea-for-2"
PR_SET_PDEATHSIG = 1
# These are below the kernel's ephemeral ports.
ALL_PORTS = range(12000, 22000)


def until(attempt, seconds=60):
    """Returns the first true result of `attempt`, for which errors of Redis are false."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if last := attempt():
                return last
        except redis.RedisError as error:
            last = error
        if time.monotonic() > deadline:
            raise TimeoutError(f"still {last!r}")
        time.sleep(0.005)


class Process:
    """A server or a sentinel. `redis` is a client of it."""

    def __init__(self, command, folder, port, password):
        self.command, self.folder, self.port = command, folder, port
        self.redis = redis.Redis("127.0.0.1", port, password=password, socket_timeout=30,
                                 decode_responses=True)
        self.child = None

    def start(self, **options):
        libc = ctypes.CDLL(None)
        with open(self.folder / f"output-{self.port}.log", "a", encoding="utf-8") as output:
            self.child = subprocess.Popen(
                self.command, cwd=self.folder, stdout=output, stderr=output,
                preexec_fn=lambda: libc.prctl(PR_SET_PDEATHSIG, signal.SIGKILL), **options)
        return self

    def ready(self):
        until(lambda: self.child.poll() is not None or self.redis.ping())
        if self.child.poll() is not None:
            raise RuntimeError(f"{self.command} has ended; see its log")
        return self

    def wait(self):
        """For a process that is meant to end. Returns its exit status."""
        status = self.child.wait(60)
        self.child = None
        self.redis.connection_pool.disconnect()
        return status

    def stop(self, by=signal.SIGKILL):
        """It is an error if the process has ended by itself, or does not end well."""
        ran = self.child.poll() is None
        self.child.send_signal(by)
        status = self.wait()
        if not ran or status != (-by if by == signal.SIGKILL else 0):
            raise RuntimeError(f"{self.command} has ended with the status {status}")


class Deployment(contextlib.AbstractContextManager):
    """A temporary folder, and the processes in it."""

    def __init__(self, program, ports=ALL_PORTS):
        self.ports = ports
        self.program = os.path.abspath(shutil.which(program))
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="vigil-"))
        self.processes = []
        self.taken = set()

    def __exit__(self, *_):
        for process in self.processes:
            if process.child:
                process.child.kill()
                process.wait()
        shutil.rmtree(self.root)

    def terminate(self):
        """Stops the servers and sentinels that were started, as their supervisor would."""
        for process in reversed(self.processes):
            if process.child and self.program in process.command:
                process.stop(signal.SIGTERM)

    def free_port(self):
        while True:
            port = random.choice(self.ports)
            with contextlib.suppress(OSError), socket.socket() as one:
                one.bind(("127.0.0.1", port))
                if port not in self.taken:
                    self.taken.add(port)
                    return port

    def add(self, arguments, port, folder=None, password=None):
        """A process that is not started yet."""
        folder = folder or self.root / str(port)
        folder.mkdir(exist_ok=True)
        command = [self.program, *map(str, arguments), "--bind", "127.0.0.1"]
        self.processes.append(Process(command, folder, port, password))
        return self.processes[-1]

    def add_hosts(self):
        """The servers and the sentinels of host1/ to host3/. Their files get other
        addresses, ports, directories and passwords, and are otherwise as they are."""
        ports = {host: self.free_port() for host in HOSTS}
        servers, sentinels = [], []
        for number, host in enumerate(HOSTS, 1):
            folder = self.root / f"host{number}"
            (folder / "data").mkdir(parents=True)
            for name, port, role, more in [
                    ("redis.conf", ports[host], servers, []),
                    ("sentinel.conf", self.free_port(), sentinels, ["--sentinel"])]:
                text = (HERE / folder.name / name).read_text()
                text = re.sub(r"(10\.20\.\S+) 6379", lambda m: f"127.0.0.1 {ports[m[1]]}", text)
                text = re.sub(r"(?m)^port \d+", f"port {port}", text)
                text = re.sub(r"/var/(lib|log|run)/redis", str(folder), text)
                (folder / name).write_text(text.replace("<password>", PASSWORD))
                role.append(self.add([folder / name, *more], port, folder, PASSWORD))
        return servers, sentinels

    def logs(self):
        return "".join(f"\n--- {path}\n{path.read_text()}"
                       for path in sorted(self.root.rglob("*.log"))
                       if path.parent.parent == self.root)


def wipe(folder):
    """Removes what the processes in `folder` have stored."""
    for path in [*folder.glob("vigil-*"), *folder.glob("data/*")]:
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()


def redis_cli(port, *lines):
    """What redis-cli prints for these lines."""
    return subprocess.run(["redis-cli", "-p", str(port)], input="\n".join(lines) + "\n",
                          capture_output=True, text=True, check=True, timeout=60).stdout


def all_vote(servers):
    """Vigil's replicas get their votes about a second after a sentinel has found them."""
    return all(each.redis.info().get("member_kind", "member") == "member" for each in servers)


def all_found(sentinel, name, replicas, sentinels):
    state = sentinel.redis.sentinel_master(name)
    return (not state["is_sdown"] and state["num-slaves"] == replicas
            and state["num-other-sentinels"] == sentinels - 1)
