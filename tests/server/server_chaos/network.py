"""Hosts with a network namespace each, on one bridge.

The calling process is on the bridge, too, and reaches every host through all cuts, as a client can.
"""

import ctypes
import os
import subprocess

from server_fixture import CLONE_NEWNET

SUBNET = "10.77.0"
TOOLS = {**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}


def run(*words, script=None):
    subprocess.run(words, input=script, text=True, env=TOOLS, check=True)


def open_own_namespace():
    return os.open("/proc/self/ns/net", os.O_RDONLY)


class Network:
    """Needs a sandbox, and a process that has one thread so far. Hosts are numbered from 0."""

    def __init__(self, hosts):
        run("ip", "-batch", "-", script="link set lo up\nlink add hub up type bridge\n"
            f"address add {SUBNET}.254/24 dev hub\n")
        self.namespaces = [self._make_namespace() for _ in range(hosts)]
        self.slowed = set()
        for host, namespace in enumerate(self.namespaces):
            run("ip", "link", "add", f"veth{host}", "master", "hub", "up", "type", "veth",
                "peer", "name", "eth0", "netns", namespace)
            run(*self.enter(host), "ip", "-batch", "-", script="link set lo up\nlink set eth0 up\n"
                f"address add {self.ip(host)}/24 dev eth0\n")
            self._nft(host, "add table inet faults\n"
                      "add chain inet faults in { type filter hook input priority 0 ; }")
        # A machine that lacks this fault fails now, and not in the middle of a run.
        self.slow(0, 1)
        self.heal()

    @staticmethod
    def _make_namespace():
        """Returns a path to the new namespace, which is valid as long as this process lives."""
        libc, hub = ctypes.CDLL(None, use_errno=True), open_own_namespace()
        if libc.unshare(CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "unshare")
        made = open_own_namespace()
        if libc.setns(hub, CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")
        os.close(hub)
        return f"/proc/{os.getpid()}/fd/{made}"

    def _nft(self, host, script):
        run(*self.enter(host), "nft", "-f", "-", script=script + "\n")

    @staticmethod
    def ip(host):
        return f"{SUBNET}.{host + 1}"

    def enter(self, host):
        """The words before a command that is to run on the host."""
        return ["nsenter", f"--net={self.namespaces[host]}"]

    def isolate(self, host):
        """Drops all packets between the host and the other hosts."""
        for other in set(range(len(self.namespaces))) - {host}:
            self._nft(host, f"add rule inet faults in ip saddr {self.ip(other)} drop")
            self._nft(other, f"add rule inet faults in ip saddr {self.ip(host)} drop")

    def slow(self, host, megabits):
        """Limits what the host receives. The queue is short, so that heartbeats arrive in time."""
        self.slowed.add(host)
        run("tc", "qdisc", "replace", "dev", f"veth{host}", "root", "tbf", "rate", f"{megabits}mbit",
            "burst", "64kb", "latency", "100ms")

    def speed_up(self):
        while self.slowed:
            run("tc", "qdisc", "del", "dev", f"veth{self.slowed.pop()}", "root")

    def reconnect(self):
        for host in range(len(self.namespaces)):
            self._nft(host, "flush chain inet faults in")

    def heal(self):
        self.speed_up()
        self.reconnect()
