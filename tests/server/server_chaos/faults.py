"""Faults that are aimed into recoveries.

    the group is whole ─▶ provoke a recovery over a slow link ─▶ INFO shows it ─▶ more faults

A server loses its copy of the data when its disk is erased or damaged, or when it is killed and has
no disk. In one round, at most one server loses its copy in strict mode, and at most two in available
mode. So the promises that checker.py tests must hold.
"""

import collections
import contextlib
import signal
import threading
import time

import redis

from server_chaos.group import PORT, VOLUME_MIB, client, say

CHANCE_SECONDS = 15  # how long a fault waits for the recovery that it has provoked
SYNC_MEGABITS = 30  # a full sync then takes two seconds
CRAWL_MEGABITS = 6  # one mebibyte takes more than a second
# In available mode, the sentinels promote a lone server after five seconds. Some faults last longer.
LONGEST_SECONDS = 8
SECOND_FAULTS = ["cut_off_master", "kill_master", "kill_node", "lose_master_disk", "lose_node_disk"]


class Faults:
    def __init__(self, group, dice):
        self.group, self.network, self.variant, self.dice = group, group.network, group.variant, dice
        self.hits = collections.Counter()  # by recovery
        self.second_faults = collections.Counter()  # of the hits
        # These are about the present round.
        self.master = self.replica = None
        self.losses_left = 0

    def recoveries(self):
        """The recoveries that this group can have, each with the method that provokes it."""
        kinds = {"full_sync": self._full_sync, "two_full_syncs": self._two_full_syncs,
                 "rewind": self._rewind, "handover": self._handover, "start": self._start}
        if self.variant.disks:
            kinds["repair"] = self._repair
        if self.variant.disks and self.variant.memory_limit:
            kinds["unloaded_sync"] = self._unloaded_sync
        return kinds

    def inject(self, recovery, second_fault=None):
        """The caller must heal the group afterwards. A recovery that is missed is no error."""
        self.master = self.group.await_("whole group", self.group.master_of_whole)
        self.replica = self.dice.choice(self.group.others(self.master))
        self.losses_left = 1 if self.variant.strict else 2
        say(f"{recovery}: the master is {self.master}")
        try:
            recovering = self.recoveries()[recovery]()
            self.group.await_(recovery, recovering, CHANCE_SECONDS)
        except (TimeoutError, redis.RedisError) as error:
            say(f"missed: {error}")
            return
        time.sleep(self.dice.uniform(0, 0.3))
        hit = recovering()
        fault = self._strike(second_fault)
        if hit:
            self.hits[recovery] += 1
            self.second_faults[fault] += 1
        else:
            say("that was too late")
        if self.dice.random() < 0.5:
            self.network.speed_up()
        if self.dice.random() < 0.25:
            time.sleep(self.dice.uniform(0, 1))
            self._strike()
        time.sleep(LONGEST_SECONDS * self.dice.random() ** 2)

    # Each of the following provokes a recovery of self.replica. It returns a function that tells
    # whether the recovery is in progress.

    def _full_sync(self):
        self._outrun([self.replica])
        return lambda: self.replica.is_working_on("full_sync")

    def _unloaded_sync(self):
        self._outrun([self.replica])
        return lambda: self.replica.is_working_on("full_sync", unloaded=True)

    def _two_full_syncs(self):
        replicas = self.group.others(self.master)
        unloaded = self.variant.disks and self.variant.memory_limit
        self._outrun(replicas)
        return lambda: all(each.is_working_on("full_sync", unloaded) for each in replicas)

    def _rewind(self):
        old = self.replica = self.master
        self.network.isolate(old.number)
        self.group.pad(old, 1)  # the rewind must fetch these keys from the new master
        self.master = self.group.await_("new master", lambda: next(
            (each for each in self.group.others(old) if each.info().get("role") == "master"), None),
            CHANCE_SECONDS)
        self.network.slow(old.number, CRAWL_MEGABITS)
        self.network.reconnect()
        return lambda: old.is_working_on("rewind")

    def _repair(self):
        self.replica.server.stop()
        self.replica.damage_disk()
        self.losses_left = 0  # a repair needs a quorum of the others
        self.network.slow(self.replica.number, SYNC_MEGABITS)
        behind = self._start_behind()
        # Until the server has opened its node, it would rightly exit if its group lost the master.
        return lambda: "last_index" in self.replica.info() and behind()

    def _handover(self):
        master, successor = self.master, self.replica
        self.network.slow(successor.number, CRAWL_MEGABITS)
        self.group.pad(master, 1)  # the successor must catch up first

        def hand_over():
            with contextlib.suppress(redis.RedisError), client(master.ip, PORT, timeout=15) as link:
                link.execute_command("FAILOVER", "TO", successor.ip, PORT)

        threading.Thread(target=hand_over, daemon=True).start()
        return lambda: master.info().get("master_failover_state") == "waiting-for-sync"

    def _start(self):
        self._kill(self.replica)
        self.network.slow(self.replica.number, CRAWL_MEGABITS)
        self.group.pad(self.master, 1)  # the server must catch up
        return self._start_behind()

    def _start_behind(self):
        """The replica recovers until it has what the master has now, by a full sync or from the log."""
        target = self.master.server.redis.info()["last_index"]
        self.replica.server.start()
        return lambda: self.replica.info().get("last_index", 0) < target

    def _outrun(self, replicas):
        """The replicas miss more writes than the master's log holds."""
        for each in replicas:
            each.pause()
        short_log = self.variant.memory_limit and not self.variant.disks
        self.group.pad(self.master, VOLUME_MIB // 4 if short_log else VOLUME_MIB * 3 // 4)
        for each in replicas:
            self.network.slow(each.number, SYNC_MEGABITS)
            each.server.child.send_signal(signal.SIGCONT)

    def _strike(self, wanted=None):
        """Injects a fault that the promises allow now, if possible `wanted`. Returns its name."""
        faults = {"cut_off_master": lambda: self.network.isolate(self.master.number)}
        for role, host in (("master", self.master), ("node", self.replica)):
            if host.server.child and (self.variant.disks or self.losses_left):
                faults[f"kill_{role}"] = lambda host=host: self._kill(host)
            if self.variant.disks and self.losses_left:
                faults[f"lose_{role}_disk"] = lambda host=host: self._lose_disk(host)
        name = wanted if wanted in faults else self.dice.choice(sorted(faults))
        say(f"{name}: the master is {self.master}, and the node is {self.replica}")
        faults[name]()
        return name

    def _kill(self, host):
        host.server.stop()
        if not self.variant.disks:
            self.losses_left -= 1
        if self.dice.random() < 0.3 and host.sentinel.child:
            say(f"the sentinel of {host} is killed, too")
            host.sentinel.stop()

    def _lose_disk(self, host):
        if host.server.child:
            self._kill(host)
        host.erase_disk()
        self.losses_left -= 1
