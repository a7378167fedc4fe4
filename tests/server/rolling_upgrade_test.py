"""Replaces the nodes of a strict group one by one under load, rolls them all back to the previous
release, and upgrades them again: servers with clients, and a program that embeds the library. Each
node keeps its directory throughout, and none may take a full sync.

    rolling_upgrade_test.py NEW-VIGIL-SERVER OLD-VIGIL-SERVER NEW-APPLICATION OLD-APPLICATION
"""

import collections
import concurrent.futures
import json
import os
import re
import signal
import sys
import threading
import unittest

import redis

from server_fixture import PROGRAM, Test, cli, report, votes
from deployment import until
from vigil_server_test import WithFiles

NEW, OLD = os.path.abspath(PROGRAM), os.path.abspath(sys.argv.pop(1))
NEW_APPLICATION, OLD_APPLICATION = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
PIPELINES = 1, 1, 12  # the commands in flight on each connection to a server
COUNTER = "counter"
PROTOCOL = 9  # Both versions have it, so there is no upgrade to finish. upgrade_test.cc tests a change.

# A write of each type, a read of it, and the reply to that read if the write was applied once.
# KEY stands for a new name in each write, so that most kinds show a write that is applied twice,
# even if it got no reply. The collections with a fixed name grow to many pages.
KINDS = [
    ("SET KEY value", "GET KEY", "value"),
    ("SET KEY value EX 100000", "GET KEY", "value"),
    ("INCR KEY", "GET KEY", "1"),
    ("APPEND KEY x", "GET KEY", "x"),
    ("HINCRBY hash KEY 1", "HGET hash KEY", "1"),
    ("SADD set KEY", "SISMEMBER set KEY", 1),
    ("ZINCRBY ranks 1 KEY", "ZSCORE ranks KEY", "1"),
    ("RPUSH KEY element", "LLEN KEY", 1),
    ("XADD KEY * field value", "XLEN KEY", 1),
    ("SETBIT KEY 100 1", "BITCOUNT KEY", 1),
    ("PFADD KEY element", "PFCOUNT KEY", 1),
    ("GEOADD KEY 13.4 52.5 place", "ZCARD KEY", 1),
    (f"INCR {COUNTER}", None, None),
]
ROUNDS = len(KINDS)  # without an error, on each connection in each stage


def read_all(server, commands):
    """The replies as they are sent, without the conversions of the client."""
    connection = redis.Connection("127.0.0.1", server.port, socket_timeout=30, decode_responses=True)
    replies = []
    for begin in range(0, len(commands), 1000):
        part = commands[begin:begin + 1000]
        connection.send_packed_command(connection.pack_commands(part))
        replies += [connection.read_response() for _ in part]
    connection.disconnect()
    return replies


def directory_of(node):
    """RocksDB gives each new directory a random identity."""
    return [path.read_text() for path in node.folder.glob("**/data/IDENTITY")]


def status_of(node):
    return json.loads(cli(node, "status", "--json").stdout or '{"nodes": {}}')


class Copies:
    """Checks that the nodes have the same data, and have kept their directories. A node whose
    data differ repairs itself by a full sync, so no difference goes unnoticed."""

    def __init__(self, test, nodes):
        self.test, self.nodes = test, nodes
        self.directories = [directory_of(node) for node in nodes]
        test.assertEqual([len(each) for each in self.directories], [1] * len(nodes))
        self.joined_by = self.full_syncs()

    def full_syncs(self):
        """How many each running process has taken, by its id."""
        def of_all():
            nodes = status_of(self.nodes[0])["nodes"].values()
            counts = {each["server"]["process_id"]: each["full_syncs"]
                      for each in nodes if "server" in each}
            return len(counts) == len(self.nodes) and counts
        return until(of_all)

    def check(self):
        until(lambda: cli(self.nodes[0], "check").returncode == 0)
        for process, count in self.full_syncs().items():
            self.test.assertEqual(count, self.joined_by.get(process, 0), "a node took a full sync")
        self.test.assertEqual([directory_of(node) for node in self.nodes], self.directories)


class Writer:
    """One connection, which sends no write twice. A write that gets an error, or no reply, may or
    may not be applied. Other threads may read the numbers of rounds; the rest only after `run`."""

    def __init__(self, name, port, pipeline):
        self.name, self.pipeline = name, pipeline
        self.connection = redis.Connection("127.0.0.1", port, socket_timeout=30,
                                           decode_responses=True)
        self.sent = []
        self.replies = {}  # of the acknowledged commands, by their index in `sent`
        self.rounds = 0
        self.good_rounds = 0  # since the last error
        self.quick_until = 0  # a number of rounds
        self.hurried = threading.Event()

    def hurry(self):
        """Only the next rounds are quick, because a server that starts must load all writes."""
        self.quick_until = self.rounds + ROUNDS
        self.hurried.set()

    def words(self, command, index):
        return command.replace("KEY", f"{self.name}:{index}").split()

    def round(self):
        """Returns whether all commands were acknowledged."""
        if not self.good_rounds:  # writes to a server that is down or loading would be unknown
            self.connection.send_command("PING")
            self.connection.read_response()
        indexes = range(len(self.sent), len(self.sent) + self.pipeline)
        commands = [self.words(KINDS[index % len(KINDS)][0], index) for index in indexes]
        self.sent += commands
        self.connection.send_packed_command(self.connection.pack_commands(commands))
        for index in indexes:
            try:
                self.replies[index] = self.connection.read_response()
            except redis.ResponseError as error:
                print(f"{self.name}: {error}")
        return all(index in self.replies for index in indexes)

    def run(self, ended):
        while not ended.is_set():
            try:
                good = self.round()
            except redis.ConnectionError:  # not a time-out: a server that runs must reply
                self.connection.disconnect()
                good = False
            self.good_rounds = self.good_rounds + 1 if good else 0
            self.rounds += 1
            quick = self.rounds < self.quick_until or self.good_rounds < ROUNDS
            self.hurried.wait(0.02 if quick else 1)
            self.hurried.clear()
        self.connection.disconnect()


class Servers(WithFiles):
    def test_no_write_is_lost_or_applied_twice(self):
        self.start_old_group()
        self.copies = Copies(self, self.servers)
        self.start_writers()
        first, second, third = self.servers
        self.stage("all are old", [first])

        self.upgrade(second)
        self.stage("one is new", [first])
        self.hand_over(first, second)
        self.stage("a handover from old to new", [second])
        master = self.kill(second)
        self.stage("a failover from new to old", [master])

        self.upgrade(third if master is first else first)
        last = master
        self.stage("two are new", [last])
        master = self.kill(last)
        self.stage("a failover from old to new", [master])
        self.hand_over(master, last)
        self.stage("a handover from new to old", [last])

        self.upgrade(last)
        self.stage("all are new", self.others(last))

        for server in self.servers:
            self.roll_back(server)
            self.stage("a server is rolled back", self.others(server))
        for server in self.servers:
            self.upgrade(server)
            self.stage("a server is upgraded again", self.others(server))
        self.assertRegex(cli(first, "status").stdout, rf"uses protocol {PROTOCOL}\.")

        self.stop_writers()
        self.check_data()

    def start_old_group(self):
        self.deployment.program = OLD
        self.servers = self.group_of_three()
        self.deployment.program = NEW  # which tearDown stops
        for server in self.servers:
            server.redis.config_set("replica-forward-writes", "yes")
            server.command += ["--replica-forward-writes", "yes"]

    def start_writers(self):
        self.writers = [Writer(f"{server.port}-{number}", server.port, pipeline)
                        for server in self.servers for number, pipeline in enumerate(PIPELINES)]
        self.ended = threading.Event()
        threads = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(self.writers)))
        self.addCleanup(self.ended.set)
        self.runs = [threads.submit(writer.run, self.ended) for writer in self.writers]

    def stop_writers(self):
        self.ended.set()
        for run in self.runs:
            run.result()

    def others(self, server):
        return [each for each in self.servers if each is not server]

    def master_among(self, servers):
        return until(lambda: next((each for each in servers if each.redis.role()[0] == "master"),
                                  None))

    def upgrade(self, server):
        server.stop(signal.SIGTERM)
        server.command[0] = NEW
        server.start().ready()

    def roll_back(self, server):
        server.stop(signal.SIGTERM)
        server.command[0] = OLD
        server.start().ready()

    def hand_over(self, master, successor):
        master.redis.execute_command("FAILOVER", "TO", "127.0.0.1", successor.port)

    def kill(self, master):
        """Returns the successor. The killed server restarts with the version that it had."""
        master.stop()
        successor = self.master_among(self.others(master))
        master.start().ready()
        return successor

    def stage(self, name, candidates):
        """Waits until the group is whole under one of these masters, and every writer succeeds.
        Then compares the copies, while the writes go on."""
        print(f"stage: {name}")
        master = self.master_among(candidates)
        for replica in self.others(master):
            until(lambda: replica.redis.role()[2:4] == [master.port, "connected"])
            until(lambda: votes(replica))
        until(lambda: not any(field.endswith("_down_reason") for field in master.redis.info()))

        before = [writer.rounds for writer in self.writers]
        self.hurry()
        for writer, run, rounds in zip(self.writers, self.runs, before):
            until(lambda: run.done() or min(writer.good_rounds, writer.rounds - rounds) >= ROUNDS)
            if run.done():
                run.result()  # raises what has ended the writer
        self.assertEqual(master.redis.role()[0], "master")
        self.copies.check()
        self.hurry()  # so that writes are in flight during the next change

    def hurry(self):
        for writer in self.writers:
            writer.hurry()

    def check_data(self):
        reads, allowed, counts, unknown_counts = [], [], [], 0
        for writer in self.writers:
            for index in range(len(writer.sent)):
                _, read, once = KINDS[index % len(KINDS)]
                acknowledged = index in writer.replies
                if read:
                    reads.append(writer.words(read, index))
                    allowed.append((once,) if acknowledged else (once, None, 0))
                elif acknowledged:
                    counts.append(writer.replies[index])
                else:
                    unknown_counts += 1
        done = sum(len(writer.replies) for writer in self.writers)
        report(f"{done} writes acknowledged, "
               f"{sum(len(writer.sent) for writer in self.writers) - done} of unknown outcome")

        self.become_one_group(self.servers, "after")
        reads.append(["GET", COUNTER])
        data, *copies = [read_all(server, reads) for server in self.servers]
        self.none("lost or applied twice",
                  [read for read, reply, right in zip(reads, data, allowed) if reply not in right])
        self.none("counts given twice",
                  [count for count, times in collections.Counter(counts).items() if times > 1])
        self.assertIn(int(data[-1]), range(max(counts), len(counts) + unknown_counts + 1))
        for copy in copies:
            self.none("differ between servers",
                      [read for read, ours, theirs in zip(reads, data, copy) if ours != theirs])

    def none(self, fault, found):
        self.assertFalse(found[:10], f"{len(found)} {fault}")


class ServersWithoutSentinels(WithFiles):
    """In the default mode, with failovers by hand."""

    def test_with_a_disk(self):
        self.upgrade_and_roll_back("--appendonly", "yes")

    def test_without_a_disk(self):
        self.upgrade_and_roll_back("--save", "", "--appendonly", "no")

    def upgrade_and_roll_back(self, *arguments):
        self.deployment.program = OLD
        self.servers = first, second, third = self.hosts(3, *arguments)
        for server in self.servers:
            server.start().ready()
        # More than the master's send window.
        self.data = {f"key{i}": f"{i:1000}" for i in range(10000)}
        first.redis.mset(self.data)
        self.master = first
        self.all_have_the_data()
        self.assertEqual(bool(directory_of(second)), "yes" in arguments)

        self.replace(second, NEW)
        self.promote(second)
        self.replace(third, NEW)
        self.replace(first, NEW)
        self.replace(first, OLD)
        self.replace(third, OLD)
        self.promote(first)
        self.replace(second, OLD)

    def replace(self, server, program):
        server.stop(signal.SIGTERM)
        directory = directory_of(server)
        (server.folder / "redis.conf").write_text(
            f"port {server.port}\nreplicaof 127.0.0.1 {self.master.port}\n")
        server.command[0] = program
        server.start().ready()
        self.all_have_the_data()
        if directory:
            self.assertEqual(directory_of(server), directory)
            self.assertEqual(server.redis.info()["full_syncs_taken"], 0)

    def promote(self, master):
        self.master = master
        master.redis.execute_command("REPLICAOF", "NO", "ONE")
        until(lambda: master.redis.role()[0] == "master")
        for server in self.servers:
            if server is not master:
                server.redis.execute_command("REPLICAOF", "127.0.0.1", master.port)
        self.all_have_the_data()

    def all_have_the_data(self):
        key = f"step{len(self.data)}"
        self.data[key] = "done"
        until(lambda: self.master.redis.set(key, "done"))
        for server in self.servers:
            until(lambda: server.redis.mget(list(self.data)) == list(self.data.values()))


class Application(Test):
    """upgrade/application.cc says what the program does, and what it prints."""

    def test_no_write_or_job_is_lost_and_the_lock_has_one_holder(self):
        ports = [self.deployment.free_port() for _ in range(3)]
        self.nodes = [self.deployment.add([], port) for port in ports]
        for index, node in enumerate(self.nodes):
            node.command = [OLD_APPLICATION, str(index), *map(str, ports)]
            node.start()
        self.await_group()
        self.copies = Copies(self, self.nodes)
        self.stage("all are old")

        self.deploy(NEW_APPLICATION)
        self.kill_master()
        self.deploy(OLD_APPLICATION)
        self.kill_master()
        self.deploy(NEW_APPLICATION)

        pushed = set(self.lines("pushed"))
        until(lambda: pushed <= set(self.lines("handled")))
        plain = {*self.lines(f"plain {NEW_APPLICATION}"), *self.lines(f"plain {OLD_APPLICATION}")}
        scan = cli(self.nodes[0], "scan", "plain:*")
        self.assertEqual(scan.returncode, 0, scan.stderr)
        for node in self.nodes:
            node.stop(signal.SIGTERM)
        counted = sorted(tuple(map(int, line.split())) for line in self.lines("counted"))
        report(f"{len(pushed)} jobs handled, {len(counted)} turns of the lock, "
               f"{len(self.lines('wrote'))} rounds of every type, {len(plain)} writes without an Ack")
        for (token, value), (next_token, next_value) in zip(counted, counted[1:]):
            self.assertLess(token, next_token)
            self.assertLess(value, next_value)
        self.assertEqual(self.lines("error"), [])
        self.assertTrue(plain)
        self.assertEqual(sorted(plain - set(scan.stdout.split())), [], "acknowledged, but lost")
        self.assertEqual(self.lines("weak")[:10], [], "acknowledged too early")

    def deploy(self, program):
        """Each node that gets the program is master for a while, beside those that lack it. While
        only one node has the program, a master of each version is killed."""
        for node in self.nodes:
            name = f"n{self.nodes.index(node)}"
            node.stop(signal.SIGTERM)
            written = len(self.lines("wrote", [node]))
            node.command[0] = program
            node.start()
            self.stage(f"{name} runs {program}")
            self.assertGreaterEqual(int(self.lines("verified", [node])[-1]), written)
            if node is self.nodes[0]:
                self.kill_master()
            until(lambda: self.master() is node or cli(node, "failover", name).returncode == 0)
            self.stage(f"{name} is master")
            self.check_guards()
            if node is self.nodes[0]:
                self.kill_master()

    def check_guards(self):
        """Guards work as soon as the last old node has gone, and no sooner."""
        new = [node for node in self.nodes if node.command[0] == NEW_APPLICATION]
        right, wrong = ("guarded", "unguarded") if new == self.nodes else ("unguarded", "guarded")
        before = {kind: len(self.lines(kind)) for kind in (right, wrong)}
        until(lambda: len(self.lines(right)) >= before[right] + 2 * len(new))
        self.assertEqual(len(self.lines(wrong)), before[wrong])

    def master(self):
        return self.nodes[int(until(lambda: status_of(self.nodes[0]).get("master"))[1])]

    def kill_master(self):
        master = self.master()
        master.child.send_signal(signal.SIGUSR1)
        self.assertEqual(master.wait(), -signal.SIGKILL)
        master.start()
        self.stage("the master was killed")

    def await_group(self):
        until(lambda: sum(node.get("formed", False) and node["kind"] == "member"
                          for node in status_of(self.nodes[0])["nodes"].values()) == 3)

    def stage(self, name):
        """Waits until the group is whole, and each node has done some of each kind of work. Then
        compares the copies, while the work goes on."""
        print(f"stage: {name}")
        self.await_group()
        before = {(kind, node): len(self.lines(kind, [node]))
                  for kind in ("pushed", "handled", "counted", "wrote", "plain", "cached",
                               "invalidated")
                  for node in self.nodes}
        for (kind, node), count in before.items():
            until(lambda: len(self.lines(kind, [node])) >= count + 5)
        self.copies.check()

    def lines(self, kind, nodes=None):
        logs = [node.folder / f"output-{node.port}.log" for node in nodes or self.nodes]
        pattern = f"(?m)^{re.escape(kind)} (.*)\n"
        return [line for log in logs for line in re.findall(pattern, log.read_text())]


if __name__ == "__main__":
    unittest.main(buffer=True)
