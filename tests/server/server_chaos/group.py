"""Three hosts with a vigil-server and a sentinel each, and what they say about themselves."""

import dataclasses
import os
import signal
import sys
import time

import redis

from deployment import Deployment, until, wipe
from server_chaos.network import run

HOSTS = 3
PORT, SENTINEL_PORT = 6379, 26379
NAME = "chaos"  # of the group, for the sentinels
DOWN_AFTER_MS = 1000

# The padding fills four fifths of the memory limit, so two data sets do not fit.
PADDING_MIB, LIMIT_MIB = 8, 10
PADDING_KEYS_PER_MIB = 64
# A server keeps its log shorter than half of its volume. So a small volume makes a short log.
VOLUME_MIB = 64


class Violation(Exception):
    """The group has broken a promise."""


def say(text):
    now = time.time()
    print(f"{time.strftime('%H:%M:%S', time.localtime(now))}.{int(now % 1 * 1000):03} {text}",
          file=sys.stderr, flush=True)


def client(ip, port, timeout):
    """It never repeats a command."""
    return redis.Redis(ip, port, socket_timeout=timeout, socket_connect_timeout=timeout,
                       decode_responses=True)


@dataclasses.dataclass(frozen=True)
class Variant:
    write_ack: str  # "memory" means the available mode
    disks: bool
    memory_limit: bool

    @property
    def strict(self):
        return self.write_ack != "memory"


class Host:
    def __init__(self, number, ip, server, sentinel):
        self.number, self.ip, self.server, self.sentinel = number, ip, server, sentinel

    def __repr__(self):
        return f"host{self.number + 1}"

    def info(self):
        """The server's INFO; empty if the server does not answer."""
        try:
            return self.server.redis.info()
        except redis.RedisError:
            return {}

    def named_master(self):
        """The address that the sentinel gives to clients, or None."""
        try:
            return self.sentinel.redis.sentinel_get_master_addr_by_name(NAME)[0]
        except (redis.RedisError, TypeError):
            return None

    def is_working_on(self, what, unloaded=False):
        """`what` is "full_sync" or "rewind"."""
        info = self.info()
        return (any(name.startswith("task") and task["what"] == what for name, task in info.items())
                and (not unloaded or info["loading"] == 1))

    def pause(self):
        self.server.child.send_signal(signal.SIGSTOP)

    def erase_disk(self):
        """The configuration files survive."""
        wipe(self.server.folder / "disk")

    def damage_disk(self):
        """Deletes the files of the server's log, as a careless clean-up job would."""
        for file in (self.server.folder / f"disk/vigil-{PORT}/data").glob("*.log"):
            file.unlink()


class Group(Deployment):
    """The first host begins as the master."""

    def __init__(self, program, network, variant):
        super().__init__(program)
        self.network, self.variant = network, variant
        self.hosts = [self._add_host(number) for number in range(HOSTS)]

    def __exit__(self, *arguments):
        for host in self.hosts:
            run("umount", "--lazy", host.server.folder / "disk")
        super().__exit__(*arguments)

    def _add_host(self, number):
        folder, ip, first = self.root / f"host{number + 1}", self.network.ip(number), self.network.ip(0)
        (folder / "disk").mkdir(parents=True)
        run("mount", "-t", "tmpfs", "-o", f"size={VOLUME_MIB}m", "tmpfs", folder / "disk")
        server = [f"dir {folder}/disk", 'save ""', f"appendonly {'yes' if self.variant.disks else 'no'}",
                  f"write-ack {self.variant.write_ack}", "write-timeout 2000", "max-value-size 1mb"]
        if self.variant.memory_limit:
            server.append(f"maxmemory {LIMIT_MIB}mb")
        if self.variant.write_ack.startswith("quorum"):
            server.append("initial-members " + " ".join(f"{self.network.ip(each)}:{PORT}" for each in range(HOSTS)))
        if ip != first:
            server.append(f"replicaof {first} {PORT}")
        sentinel = [f"sentinel monitor {NAME} {first} {PORT} 2",
                    f"sentinel down-after-milliseconds {NAME} {DOWN_AFTER_MS}",
                    f"sentinel failover-timeout {NAME} 5000"]

        def add(file, port, lines, *flags):
            (folder / file).write_text("\n".join([f"port {port}", "protected-mode no", *lines, ""]))
            process = self.add([folder / file, *flags], port, folder)
            process.command = [*self.network.enter(number), *process.command, "--bind", "*"]
            process.redis = client(ip, port, timeout=5)
            return process

        return Host(number, ip, add("redis.conf", PORT, server),
                    add("sentinel.conf", SENTINEL_PORT, sentinel, "--sentinel"))

    def others(self, host):
        return [other for other in self.hosts if other is not host]

    def heal(self):
        """Ends all faults. It does nothing but what a supervisor of processes would do."""
        self.network.heal()
        for process in self.processes:
            if process.child:
                process.child.send_signal(signal.SIGCONT)
            else:
                process.start()

    def await_(self, what, condition, seconds=60):
        """Returns the first true result of `condition`. No process may end meanwhile."""
        def attempt():
            for process in self.processes:
                if process.child and process.child.poll() is not None:
                    raise Violation(f"the process on port {process.port} of {process.folder.name} has "
                                    f"ended by itself, with the status {process.child.returncode}")
            result = condition()
            if not result:
                time.sleep(0.02)  # INFO is too expensive for the pace of `until`
            return result

        try:
            return until(attempt, seconds)
        except TimeoutError as error:
            raise TimeoutError(f"no {what} within {seconds} s: {error}") from None

    def master_of_whole(self):
        """The master, if it takes writes, all sentinels name it, and both other servers follow it and vote."""
        named = {host.named_master() for host in self.hosts}
        master = next((host for host in self.hosts if {host.ip} == named), None)
        if not master:
            return None
        for host in self.hosts:
            info = host.info()
            in_place = (info.get("role") == "master" and not info.get("unavailable_reason") if host is master else
                        (info.get("master_host"), info.get("master_link_status")) == (master.ip, "up"))
            voters = [member for name, member in info.items()
                      if name.startswith("group_member") and member["kind"] == "member"]
            if not in_place or len(voters) != HOSTS:
                return None
        return master

    def pad(self, master, mebibytes):
        """Overwrites the padding, again and again if need be. It waits for no replica."""
        with client(master.ip, PORT, timeout=30) as link:
            for mebibyte in range(mebibytes):
                batch = link.pipeline(transaction=False).execute_command("CLIENT ACK memory")
                for key in padding_keys(mebibyte % PADDING_MIB):
                    batch.set(key, os.urandom((1 << 20) // PADDING_KEYS_PER_MIB - 100))
                batch.execute()

    def describe(self):
        shown = ("role master_host master_link_status member_kind epoch last_index loading task0 "
                 "unavailable_reason db0").split()
        return "".join(
            f"\n  {host} ({host.ip}), whose sentinel names {host.named_master()}: "
            + " ".join(f"{name}={value}" for name, value in host.info().items() if name in shown)
            for host in self.hosts)


def padding_keys(mebibyte):
    return [f"padding:{mebibyte}:{number}" for number in range(PADDING_KEYS_PER_MIB)]
