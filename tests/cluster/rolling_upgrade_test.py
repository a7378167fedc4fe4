"""Replaces the nodes of a strict group one by one under load, rolls them all back to the previous
release, and upgrades them again: servers with clients, and a program that embeds the library.

    rolling_upgrade_test.py NEW-VIGIL-SERVER OLD-VIGIL-SERVER NEW-APPLICATION OLD-APPLICATION
"""

import collections
import concurrent.futures
import json
import os
import re
import shutil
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
ROUNDS = 20  # without an error, on each connection in each stage: a few seconds
COUNTER = "counter"


def remove_directories(server):
    for entry in server.folder.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)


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

    def command(self, index):
        """An INCR of a new key shows a write that is applied twice, even if it got no reply."""
        key = f"{self.name}:{index}"
        return [("SET", key, key), ("INCR", key), ("INCR", COUNTER)][index % 3]

    def round(self):
        """Returns whether all commands were acknowledged."""
        if not self.good_rounds:  # writes to a server that is down or loading would be unknown
            self.connection.send_command("PING")
            self.connection.read_response()
        indexes = range(len(self.sent), len(self.sent) + self.pipeline)
        commands = [self.command(index) for index in indexes]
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
            if not good:
                ended.wait(0.02)  # leaves the processors to the server that starts
        self.connection.disconnect()


class Servers(WithFiles):
    def test_no_write_is_lost_or_applied_twice(self):
        self.start_old_group()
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
        self.assertRegex(cli(first, "status").stdout, "protocol 6, and admits the previous version")

        for server in self.servers:
            self.roll_back(server)
            self.stage("a server is rolled back", self.others(server))
        self.assertIn("older version", cli(first, "upgrade", "finish").stderr)
        for server in self.servers:
            self.upgrade(server)
            self.stage("a server is upgraded again", self.others(server))
        self.assertEqual(cli(first, "upgrade", "finish").returncode, 0)
        self.stage("the upgrade is finished", self.servers)
        self.assertRegex(cli(first, "status").stdout, r"uses protocol 7\.")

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
        remove_directories(server)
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
        """Waits until the group is whole under one of these masters, and every writer succeeds."""
        print(f"stage: {name}")
        master = self.master_among(candidates)
        for replica in self.others(master):
            until(lambda: replica.redis.role()[2:4] == [master.port, "connected"])
            until(lambda: votes(replica))
        until(lambda: not any(field.endswith("_down_reason") for field in master.redis.info()))

        before = [writer.rounds for writer in self.writers]
        for writer, run, rounds in zip(self.writers, self.runs, before):
            until(lambda: run.done() or min(writer.good_rounds, writer.rounds - rounds) >= ROUNDS)
            if run.done():
                run.result()  # raises what has ended the writer
        self.assertEqual(master.redis.role()[0], "master")

    def check_data(self):
        acknowledged, unknown, counts, unknown_counts = {}, {}, [], 0
        for writer in self.writers:
            for index, (verb, key, *_) in enumerate(writer.sent):
                reply = writer.replies.get(index)
                if key != COUNTER:
                    self.assertIn(reply, (None, "OK" if verb == "SET" else 1), key)
                    (acknowledged if reply else unknown)[key] = key if verb == "SET" else "1"
                elif reply:
                    counts.append(reply)
                else:
                    unknown_counts += 1
        report(f"{len(acknowledged) + len(counts)} writes acknowledged, "
               f"{len(unknown) + unknown_counts} of unknown outcome")

        self.become_one_group(self.servers, "after")
        keys = [COUNTER, *acknowledged, *unknown]
        data, *copies = [dict(zip(keys, server.redis.mget(keys))) for server in self.servers]
        self.none("lost or applied twice",
                  [key for key, value in acknowledged.items() if data[key] != value])
        self.none("applied twice",
                  [key for key, value in unknown.items() if data[key] not in (None, value)])
        self.none("counts given twice",
                  [count for count, times in collections.Counter(counts).items() if times > 1])
        self.assertIn(int(data[COUNTER]), range(max(counts), len(counts) + unknown_counts + 1))
        for copy in copies:
            self.none("differ between servers", [key for key in keys if copy[key] != data[key]])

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

        self.replace(second, NEW)
        self.promote(second)
        self.replace(third, NEW)
        self.replace(first, NEW)
        self.assertIn("protocol 6,", cli(second, "status").stdout)
        self.replace(first, OLD)
        self.replace(third, OLD)
        self.promote(first)
        self.replace(second, OLD)

    def replace(self, server, program):
        server.stop(signal.SIGTERM)
        if program == OLD:
            remove_directories(server)
        (server.folder / "redis.conf").write_text(
            f"port {server.port}\nreplicaof 127.0.0.1 {self.master.port}\n")
        server.command[0] = program
        server.start().ready()
        self.all_have_the_data()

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

    def test_no_job_is_lost_and_the_lock_has_one_holder(self):
        ports = [self.deployment.free_port() for _ in range(3)]
        self.nodes = [self.deployment.add([], port) for port in ports]
        for index, node in enumerate(self.nodes):
            node.command = [OLD_APPLICATION, str(index), *map(str, ports)]
            node.start()
        self.stage("all are old")

        self.deploy(NEW_APPLICATION)
        self.kill_master()
        self.deploy(OLD_APPLICATION)
        self.kill_master()
        self.deploy(NEW_APPLICATION)
        self.assertEqual(cli(self.nodes[0], "upgrade", "finish").returncode, 0)
        self.stage("the upgrade is finished")

        pushed = set(self.lines("pushed"))
        until(lambda: pushed <= set(self.lines("handled")))
        for node in self.nodes:
            node.stop(signal.SIGTERM)
        counted = sorted(tuple(map(int, line.split())) for line in self.lines("counted"))
        report(f"{len(pushed)} jobs handled, {len(counted)} turns of the lock")
        for (token, value), (next_token, next_value) in zip(counted, counted[1:]):
            self.assertLess(token, next_token)
            self.assertLess(value, next_value)
        self.assertEqual(self.lines("error"), [])

    def deploy(self, program):
        """Each node that gets the program is master for a while, beside those that lack it."""
        for index, node in enumerate(self.nodes):
            node.stop(signal.SIGTERM)
            node.command[0] = program
            if program == OLD_APPLICATION:
                self.assertEqual(node.start().wait(), 1, "0.3 refuses a directory of 0.4")
                shutil.rmtree(node.folder / "data")
            node.start()
            self.stage(f"n{index} runs {program}")
            until(lambda: cli(node, "failover", f"n{index}").returncode == 0)
            self.stage(f"n{index} is master")

    def kill_master(self):
        master = self.nodes[int(self.status()["master"][1])]
        master.stop()
        master.start()
        self.stage("the master was killed")

    def status(self):
        return json.loads(cli(self.nodes[0], "status", "--json").stdout or '{"nodes": {}}')

    def stage(self, name):
        """Waits until the group is whole, and each node has done some of each kind of work."""
        print(f"stage: {name}")
        until(lambda: sum(node.get("formed", False) and node["kind"] == "member"
                          for node in self.status()["nodes"].values()) == 3)
        for kind in "pushed", "handled", "counted":
            for node in self.nodes:
                before = len(self.lines(kind, [node]))
                until(lambda: len(self.lines(kind, [node])) >= before + 5)

    def lines(self, kind, nodes=None):
        logs = [node.folder / f"output-{node.port}.log" for node in nodes or self.nodes]
        return [line for log in logs for line in re.findall(f"(?m)^{kind} (.*)\n", log.read_text())]


if __name__ == "__main__":
    unittest.main(buffer=True)
