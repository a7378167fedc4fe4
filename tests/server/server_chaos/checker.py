"""The clients that write during the faults, and the check of the data afterwards.

In each round the clients append unique numbers to a new list. After the round the group must have:

  in both modes    every earlier list as all servers held it, and every key of the padding
  in strict mode   also every number that was acknowledged
  never            a number twice, or one that no client has sent
"""

import contextlib
import itertools
import threading

import redis

from server_chaos.group import (NAME, PADDING_KEYS_PER_MIB, PADDING_MIB, PORT, SENTINEL_PORT,
                                Violation, client, padding_keys)

LISTS_KEPT = 20  # older lists are deleted, so that a long run stays within the memory limit
WRITE_PAUSE = 0.01
CLIENT_TIMEOUT = 1  # shorter than a failover, so that some writes have an unknown outcome


class Round:
    """The writes to one list."""

    def __init__(self, key):
        self.key = key
        self.sent, self.acknowledged = set(), set()
        self.held = []  # by all servers, at the last check

    def check(self, present, strict):
        """Returns how many acknowledged numbers `present` lacks, if that is allowed."""
        if present[:len(self.held)] != self.held:
            raise Violation(f"all servers held {len(self.held)} numbers in {self.key} before the "
                            f"faults, and {len(set(self.held) - set(present))} of them are gone or "
                            "their order has changed")
        if len(set(present)) < len(present):
            raise Violation(f"{self.key} has a number twice")
        if unsent := set(present) - self.sent:
            raise Violation(f"{self.key} has numbers that nobody has sent: {sorted(unsent)[:10]}")
        lost = self.acknowledged - set(present)
        if lost and strict:
            raise Violation(f"{self.key} lacks {len(lost)} acknowledged numbers: {sorted(lost)[:10]}")
        self.held = present
        return len(lost)


class Checker:
    def __init__(self, group):
        self.group = group
        self.rounds = []
        self.numbers = itertools.count()
        self.counts = {"rounds": 0, "acknowledged": 0, "lost": 0}

    @contextlib.contextmanager
    def writing(self):
        """A new round. Each host's sentinel has a client that writes to the master that it names."""
        self.counts["rounds"] += 1
        self.rounds.append(Round(f"numbers:{self.counts['rounds']}"))
        stop = threading.Event()
        threads = [threading.Thread(target=self._write, args=(host, self.rounds[-1], stop))
                   for host in self.group.hosts]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    def _write(self, host, round_, stop):
        sentinel, master = client(host.ip, SENTINEL_PORT, CLIENT_TIMEOUT), None
        while not stop.wait(WRITE_PAUSE if master else 5 * WRITE_PAUSE):
            try:
                if not master:
                    if address := sentinel.sentinel_get_master_addr_by_name(NAME):
                        master = client(address[0], PORT, CLIENT_TIMEOUT)
                    continue
                number = str(next(self.numbers))
                round_.sent.add(number)
                master.rpush(round_.key, number)
                round_.acknowledged.add(number)
            except redis.RedisError:
                master = None

    def await_service(self):
        """Waits until the group is whole, and has acknowledged another write of the clients."""
        self.group.await_("whole group", self.group.master_of_whole)
        acknowledged = self.rounds[-1].acknowledged
        before = len(acknowledged)
        self.group.await_("acknowledged write", lambda: len(acknowledged) > before)

    def check(self):
        """Waits until all servers have equal data, and checks them. The clients must have stopped."""
        lists, padding = self.group.await_("whole group with equal copies", self._read_equal_copies)
        lost = [each.check(present, self.group.variant.strict)
                for each, present in zip(self.rounds, lists)]
        if padding != PADDING_MIB * PADDING_KEYS_PER_MIB:
            raise Violation(f"only {padding} keys of the padding are left")
        self.counts["acknowledged"] += len(self.rounds[-1].acknowledged)
        self.counts["lost"] += lost[-1]

    def _read_equal_copies(self):
        """Returns the lists and the number of padding keys, or None if the copies differ."""
        if not (master := self.group.master_of_whole()):
            return None
        link = master.server.redis
        if len(self.rounds) > LISTS_KEPT:
            link.delete(self.rounds[0].key)
            del self.rounds[0]
        before = link.execute_command("DEBUG DIGEST")
        lists = [link.lrange(each.key, 0, -1) for each in self.rounds]
        padding = sum(link.exists(*padding_keys(each)) for each in range(PADDING_MIB))
        for host in self.group.hosts:
            if host.server.redis.execute_command("DEBUG DIGEST") != before:
                return None
            # A server that is killed keeps only what it has handed to the operating system.
            info = host.server.redis.info("persistence")
            if self.group.variant.disks and info["persisted_index"] < info["last_index"]:
                return None
        return lists, padding
