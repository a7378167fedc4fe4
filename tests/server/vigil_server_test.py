"""vigil-server as its users run it: real processes, redis-cli and redis-py.

    vigil_server_test.py VIGIL-SERVER [Class[.test] ...]
"""

import contextlib
import hashlib
import os
import pathlib
import re
import resource
import select
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest
import unittest.mock
import urllib.request

import redis

from server_fixture import MAY_FORK, PROGRAM, Test, cli, connection, main, strict, votes
from client import connect_to_redis_sentinel
from deployment import HERE, PASSWORD, all_found, redis_cli, until, wipe


def announced_port(sentinel, name):
    """Of the master, unless the sentinel flags it as down."""
    state = sentinel.redis.sentinel_master(name)
    return None if state["is_sdown"] else state["port"]


def call(link, command):
    """On a redis.Connection, which raises an error if the server has closed it."""
    link.send_command(*command.split())
    return link.read_response()


def no_longer_announced(sentinels, name, server):
    for sentinel in sentinels:
        until(lambda: announced_port(sentinel, name) != server.port)


class Seed(Test):
    def test_six_files_and_the_loss_of_the_masters_host(self):
        servers, sentinels = self.deployment.add_hosts()
        for process in servers + sentinels:
            process.start()
        for sentinel in sentinels:
            until(lambda: all_found(sentinel.ready(), "s6l", replicas=2, sentinels=3))
        until(lambda: all(map(votes, servers)))
        first = servers[0]
        self.assertEqual(redis_cli(sentinels[2].port, f"auth {PASSWORD}", "info sentinel").split(), [
            "OK", "#", "Sentinel", "sentinel_masters:1", "sentinel_tilt:0",
            "sentinel_tilt_since_seconds:-1", "sentinel_running_scripts:0",
            "sentinel_scripts_queue_length:0", "sentinel_simulate_failure_flags:0",
            f"master0:name=s6l,status=ok,address=127.0.0.1:{first.port},slaves=2,sentinels=3"])
        self.assertIn("NOAUTH", redis_cli(sentinels[2].port, "sentinel masters"))
        self.assertRegex((first.folder / "redis.log").read_text(), "Without effect: hz, .*: ")
        self.assertEqual(first.redis.config_get("maxmemory"), {"maxmemory": str(870 << 20)})

        ports = [sentinel.port for sentinel in sentinels]
        printed = subprocess.check_output(
            [sys.executable, HERE / "client.py", PASSWORD, *map(str, ports)], text=True)
        self.assertEqual(printed, "my_value\n")
        master = connect_to_redis_sentinel(PASSWORD, ports)
        data = {f"key:{i}": str(i) for i in range(1000)}
        master.mset(data)
        self.assertEqual(master.wait(2, 0), 2)
        events = sentinels[1].redis.pubsub(ignore_subscribe_messages=True)
        self.addCleanup(events.close)
        events.subscribe("+switch-master")
        until(lambda: sentinels[1].redis.pubsub_channels())

        # It returns at once, before or during the failover.
        first.stop()
        sentinels[0].stop()
        wipe(first.folder)
        no_longer_announced(sentinels[1:], "s6l", first)
        announced = self.announcements(sentinels, "s6l")
        first.start()
        sentinels[0].start()
        until(lambda: master.set("my_key", "after"))
        new = master.connection_pool.get_master_address()[1]
        self.assertEqual(until(events.get_message)["data"],
                         f"s6l 127.0.0.1 {first.port} 127.0.0.1 {new}")
        until(lambda: first.redis.get("my_key") == "after" and votes(first))
        until(lambda: announced and announced_port(sentinels[0], "s6l"))
        self.assertEqual(first.redis.mget(data), list(data.values()))
        self.assertEqual(announced, {new})
        with self.assertRaises(redis.ReadOnlyError):
            first.redis.set("my_key", "here")


class OneServer(Test):
    def test_readiness_metrics_sigterm_and_restart(self):
        metrics = self.deployment.free_port()
        server = self.server("--metrics-port", metrics, "--pidfile", "pid")
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(server.folder / "notify"))
        systemd.settimeout(60)
        server.start(env={**os.environ, "NOTIFY_SOCKET": systemd.getsockname()})
        self.assertIn(b"READY=1\n", systemd.recv(1000))
        server.redis.set("key", "value")
        self.assertEqual((server.folder / "pid").read_text(), f"{server.child.pid}\n")
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{metrics}/metrics") as page:
            self.assertRegex(page.read().decode(), r"\nvigil_keys\{.*\} 1\n")

        server.stop(signal.SIGTERM)
        self.assertEqual(systemd.recv(1000), b"STOPPING=1\n")
        self.assertFalse((server.folder / "pid").exists())
        self.assertEqual(server.start().ready().redis.get("key"), "value")
        server.redis.shutdown()
        self.assertEqual(server.wait(), 0)

    @unittest.skipIf(os.environ.get("VIGIL_SANITIZE"), "a sanitizer keeps memory that was freed")
    def test_a_large_exec_is_copied_only_to_the_log_and_the_keys(self):
        server = self.server("--save", "", "--appendonly", "no").start().ready()

        def mib(field):
            with open(f"/proc/{server.child.pid}/status") as status:
                return next(int(line.split()[1]) for line in status if line.startswith(field)) / 1024

        before, size = mib("VmRSS"), 64  # the first 20 MiB of a queue are on the heap, and may stay
        transaction = server.redis.pipeline()
        for i in range(size):
            transaction.set(i, "v" * (1 << 20))
        transaction.execute()
        self.assertLess(mib("VmHWM") - before, 3.5 * size)
        self.assertEqual(server.redis.strlen(0), 1 << 20)
        self.assertLess(mib("VmRSS") - before, 2.5 * size, "the queue has been given back")

    def test_the_strict_mode_cannot_be_promised_later(self):
        with self.assertRaisesRegex(redis.ResponseError, "restart them"):
            self.server().start().ready().redis.config_set("write-ack", "quorum")

    def test_an_unknown_directive_is_an_error_with_its_line(self):
        ran = subprocess.run([PROGRAM, "-"], input="hz 10\n\nmaxmemroy 1gb\n", text=True,
                             capture_output=True, check=False)
        self.assertEqual((ran.returncode, ran.stderr), (
            1, "vigil-server: /dev/stdin, line 3: maxmemroy: unknown directive\n"))

    def test_every_directive_of_redis_is_known(self):
        real = self.server("--save", "")
        real.command[0] = "redis-server"
        own = self.server().start()
        theirs = real.start().ready().redis.config_get("*")
        self.assertEqual(theirs.keys() - own.ready().redis.config_get("*").keys(), set())
        # Its own defaults are values here, too.
        lines = [f'{name} "{value}"' for name, value in theirs.items()
                 if value and name not in ("dir", "port")]
        port = self.deployment.free_port()
        copy = self.deployment.add(["redis.conf", "--port", port], port)
        (copy.folder / "redis.conf").write_text("\n".join(lines))
        copy.start().ready()

    def test_a_password_does_not_stay_in_the_process_list(self):
        server = self.server(password="a-password").start().ready()
        with open(f"/proc/{server.child.pid}/cmdline", encoding="utf-8") as shown:
            self.assertEqual(shown.read().rstrip("\0").split("\0")[-2:], ["--port", str(server.port)])


class DataThatAreThere(Test):
    def test_a_copy_of_a_running_server_starts_only_after_the_command_that_it_names(self):
        master = self.server(password="p").start().ready()
        original, copy = self.replica(master, password="p").start(), self.server(password="p")
        master.redis.set("key", "value")
        until(lambda: original.redis.get("key"))
        original.stop(signal.SIGTERM)
        shutil.copytree(original.folder / f"vigil-{original.port}", copy.folder / f"vigil-{copy.port}")
        original.start().ready()
        with socket.create_server(("127.0.0.1", copy.port)):  # The copy must not need its port.
            self.assertEqual([copy.start().wait(), copy.start().wait()], [1, 1])
        _, command = re.findall("is a copy of .* run `(.*?)`", self.deployment.logs())
        path = f"{pathlib.Path(self.deployment.program).parent}:{os.environ['PATH']}"
        subprocess.run(command, shell=True, check=True, env=os.environ | {"PATH": path})
        copy.start()
        self.assertEqual(until(lambda: copy.redis.getdel("key")), "value")
        self.assertEqual(master.redis.get("key"), "value")

    def test_a_refused_copy_outlasts_its_original_until_the_refusal_is_lifted(self):
        original, copy = self.server().start().ready(), self.server()
        original.redis.set("key", "value")
        original.stop(signal.SIGTERM)
        shutil.copytree(original.folder / f"vigil-{original.port}", copy.folder / f"vigil-{copy.port}")
        original.start().ready()
        self.assertEqual(copy.start().wait(), 1)
        original.stop(signal.SIGTERM)
        self.assertEqual(copy.start().wait(), 1)
        _, command = re.findall("lift this refusal with `(.*)`", self.deployment.logs())
        subprocess.run(command, shell=True, check=True)
        self.assertEqual(copy.start().ready().redis.get("key"), "value")

    def test_a_server_that_moves_with_its_volume_starts_once_its_former_process_has_ended(self):
        former, moved = self.server().start().ready(), self.server()
        former.redis.set("key", "value")
        (moved.folder / f"vigil-{moved.port}").symlink_to(former.folder / f"vigil-{former.port}")
        self.assertEqual(moved.start().wait(), 1)
        former.stop(signal.SIGTERM)
        self.assertEqual(moved.start().ready().redis.get("key"), "value")

    def test_no_start_beside_a_backup_that_was_copied_in_but_beside_a_neighbours(self):
        server = self.server("--dbfilename", "own.rdb")
        (server.folder / "dump.rdb").write_text("REDIS")
        server.start().ready().stop()
        (server.folder / "own.rdb").write_text("REDIS")
        self.assertEqual(server.start().wait(), 1)

    @unittest.skipUnless(MAY_FORK, "SAVE forks")
    def test_a_server_whose_disk_fails_notes_that_and_exits(self):
        server = self.server("--appendonly", "yes")
        pid = server.start(restore_signals=False).ready().child.pid  # SIGXFSZ stays ignored
        server.redis.set("key", "value")
        self.assertEqual(server.redis.execute_command("WAITAOF", 1, 0, 0)[0], 1)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, 0))
        with contextlib.suppress(redis.RedisError):
            server.redis.set("lost", "value")
        self.assertEqual(server.wait(), 1)
        [mark] = server.folder.rglob("DISK_FAILED")
        self.assertEqual(server.start().ready().redis.get("key"), "value")
        self.assertFalse(mark.exists())
        self.assertTrue(server.redis.set("key", "new"))

    def test_a_lone_server_with_a_damaged_directory_loads_its_dump(self):
        server = self.server().start().ready()
        server.redis.set("saved", "value")
        server.redis.save()
        server.stop(signal.SIGTERM)
        for log in server.folder.glob("vigil-*/**/*.log"):
            log.unlink()
        self.assertEqual(server.start().ready().redis.get("saved"), "value")
        self.assertIn("lacks all later writes", self.deployment.logs())
        self.assertEqual(server.redis.info()["rdb_last_save_time"],
                         int((server.folder / "dump.rdb").stat().st_mtime))
        replica = self.replica(server).start().ready()  # it would have newer data than the file
        until(lambda: "peer" in (server.folder / f"vigil-{server.port}/placement").read_text())
        server.stop(signal.SIGTERM)
        for log in server.folder.glob("vigil-*/data/*.log"):
            log.unlink()
        self.assertEqual(server.start().wait(), 1)
        replica.redis.execute_command("REPLICAOF", "NO", "ONE")  # as its error advises
        until(lambda: replica.redis.role()[0] == "master")
        server.command += ["--replicaof", "127.0.0.1", str(replica.port)]
        server.start().ready()
        until(lambda: server.redis.get("saved") == "value")

    def test_a_backup_that_is_restored_as_the_servers_folder_is_served(self):
        server = self.server().start().ready()
        server.redis.set("key", "value")
        name, folder = server.redis.info()["node_id"], server.folder / f"vigil-{server.port}"
        self.assertEqual(cli(server, "backup", server.folder / "monday").returncode, 0)
        server.stop(signal.SIGKILL)
        shutil.rmtree(folder)
        restored = cli(server, "restore", server.folder / "monday", folder, "--group", "redis",
                       "--node", name, "--member", f"{name}=127.0.0.1:{server.port}")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.assertEqual(server.start().ready().redis.get("key"), "value")

    def test_another_port_and_a_neighbour_in_one_dir(self):
        old = self.server().start().ready()
        old.redis.set("key", "value")
        ports = [self.deployment.free_port() for _ in range(2)]
        neighbour, new = (self.deployment.add(["--port", port], port, old.folder) for port in ports)
        neighbour.start().ready().redis.execute_command("REPLICAOF", "127.0.0.1", old.port)
        until(lambda: neighbour.redis.get("key"))  # now it has replaced its folder
        old.stop(signal.SIGTERM)
        self.assertEqual(new.start().wait(), 1)
        self.assertIn(f"mkdir vigil-{new.port}", self.deployment.logs())
        old.start().ready()
        new.start().ready()

    def test_another_port_starts_beside_a_folder_only_if_that_has_nothing(self):
        old = self.server("--appendonly", "yes").start().ready()
        old.stop(signal.SIGKILL)
        ports = [self.deployment.free_port() for _ in range(2)]
        second, third = (self.deployment.add(["--port", port, "--appendonly", "yes"], port,
                                             old.folder) for port in ports)
        second.start().ready().redis.set("key", "value")
        second.stop(signal.SIGKILL)
        self.assertEqual(third.start().wait(), 1)
        self.assertIn(f"it has vigil-{second.port},", self.deployment.logs())

    def test_the_advice_for_another_port_works(self):
        old = self.server().start().ready()
        old.redis.set("key", "value")
        old.stop(signal.SIGTERM)
        port = self.deployment.free_port()
        new = self.deployment.add(["--port", port], port, old.folder)
        self.assertEqual(new.start().wait(), 1)
        advice = re.search(r"run: (mv .*?)\. ", self.deployment.logs())[1]
        subprocess.run(advice.split(), cwd=old.folder, check=True)
        self.assertEqual(new.start().ready().redis.get("key"), "value")


class OneSentinel(Test):
    def test_a_metrics_port_is_refused(self):
        ran = subprocess.run([PROGRAM, "-", "--sentinel"], input="metrics-port 9121\n", text=True,
                             capture_output=True, check=False, timeout=60)
        self.assertRegex(ran.stderr, "a sentinel has no metrics-port")

    def test_global_options_are_saved_or_refused_and_valkeys_words_work(self):
        sentinel = self.sentinel(self.server(), "SENTINEL ANNOUNCE-PORT 5").start().ready()

        def ask(words):
            return sentinel.redis.execute_command("SENTINEL", *words.split())

        self.assertEqual(ask("CONFIG SET announce-port 7 resolve-hostnames yes"), "OK")
        for refused in "resolve-hostnames no", "announce-port -1", "deny-scripts-reconfig no", "announce-ip":
            self.assertRaises(redis.ResponseError, ask, f"CONFIG SET announce-port 8 {refused}")
        self.assertEqual(ask("CONFIG GET *-PORT"), ["announce-port", "7"])
        text = (sentinel.folder / "sentinel.conf").read_text()
        self.assertIn("sentinel announce-port 7\n", text)
        self.assertNotIn("ANNOUNCE-PORT", text)
        self.assertEqual(ask("GET-PRIMARY-ADDR-BY-NAME m"), ask("GET-MASTER-ADDR-BY-NAME m"))
        self.assertEqual(ask("PRIMARIES"), [ask("PRIMARY m")])

    def test_more_masters_take_no_more_threads(self):
        master = self.server().start().ready()

        def threads(masters):
            sentinel = self.sentinel(master, *(f"sentinel monitor m{i} 127.0.0.1 {master.port} 2"
                                               for i in range(1, masters))).start().ready()
            # It has a run id from INFO when its witness has reported.
            until(lambda: all(each["runid"] for each in sentinel.redis.sentinel_masters().values()))
            return len(os.listdir(f"/proc/{sentinel.child.pid}/task"))

        self.assertLess(threads(50), threads(10) + 10)  # gRPC's own come and go

    def test_monitor_without_a_thread_is_an_error(self):
        port, stack = self.deployment.free_port(), 64 << 20
        sentinel = self.deployment.add(["--sentinel", "--port", port], port)
        sentinel.command[:0] = ["prlimit", f"--stack={stack}"]
        pid = sentinel.start().ready().child.pid
        pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[0])
        limits = resource.prlimit(pid, resource.RLIMIT_AS)
        resource.prlimit(pid, resource.RLIMIT_AS,
                         (pages * resource.getpagesize() + stack // 2, limits[1]))
        master = "m", "127.0.0.1", self.deployment.free_port(), 2
        with self.assertRaisesRegex(redis.ResponseError, "refuses another thread"):
            sentinel.redis.sentinel_monitor(*master)
        self.assertEqual(sentinel.redis.info()["sentinel_masters"], 0)
        resource.prlimit(pid, resource.RLIMIT_AS, limits)
        with self.assertRaisesRegex(redis.ResponseError, "in force, but not saved"):  # no file
            sentinel.redis.sentinel_monitor(*master)


class WithoutSentinels(Test):
    def test_replicas_follow_and_a_failover_by_hand(self):
        master = self.server(password="p")
        one, two = (self.replica(master, password="p") for _ in range(2))
        one.start().ready()  # before its master
        self.assertEqual(one.redis.info()["master_link_status"], "down")
        master.start().ready()
        two.start()
        master.redis.set("key", "value")
        until(lambda: "group_member2" in master.redis.info())
        self.assertEqual(master.redis.wait(2, 0), 2)
        self.assertEqual(master.redis.wait(5, 20), 2)
        self.assertEqual(sorted(int(each[1]) for each in master.redis.execute_command("ROLE")[2]),
                         sorted([one.port, two.port]))
        self.assertEqual(one.redis.info()["master_port"], master.port)

        # The master loses its disk, and returns after the promotion.
        master.stop()
        wipe(master.folder)
        two.redis.execute_command("REPLICAOF", "127.0.0.1", self.deployment.free_port())
        self.assertEqual(two.redis.get("key"), "value")
        one.redis.execute_command("REPLICAOF", "NO", "ONE")
        self.assertEqual(redis_cli(one.port, "auth p", "set new master"), "OK\nOK\n")
        master.start().ready().redis.set("stray", "write")
        for other in master, two:
            other.redis.execute_command("REPLICAOF", "127.0.0.1", one.port)
            self.assertIn("READONLY", redis_cli(other.port, "auth p", "set late write"))
            until(lambda: other.redis.mget("key", "new", "stray") == ["value", "master", None])
        self.assertEqual(len(list(master.folder.glob("*.replaced-*"))), 1)

        # Its file still says replicaof.
        one.stop(signal.SIGTERM)
        one.start()
        until(lambda: one.redis.set("new", "again"))
        until(lambda: master.redis.get("new") == "again")

    def test_a_replica_follows_an_emptied_master_and_keeps_its_old_folder(self):
        master = self.server().start().ready()
        replica = self.replica(master).start()
        master.redis.set("old", "data")
        until(lambda: replica.redis.get("old"))
        master.stop()
        wipe(master.folder)
        master.start()
        until(lambda: master.redis.set("new", "data"))
        until(lambda: replica.redis.mget("old", "new") == [None, "data"])
        self.assertEqual(len(list(replica.folder.glob("*.replaced-*"))), 1)

    def test_replicaof_keeps_the_connections_that_wait_for_nothing(self):
        master, server = (self.server(password="p").start().ready() for _ in range(2))
        server.redis.execute_command("ACL", "SETUSER", "app", "on", ">q", "~*", "+@all", "-echo")
        sender, other, watcher = (redis.Connection(port=server.port, password="q", username="app",
                                                   db=3, client_name="n") for _ in range(3))
        before = call(other, "CLIENT ID")
        call(watcher, "WATCH key")
        sender.send_packed_command([b"REPLICAOF 127.0.0.1 %d\r\nROLE\r\n" % master.port])
        self.assertEqual(sender.read_response(), b"OK")
        self.assertEqual(sender.read_response()[0], b"slave")
        until(lambda: b"master_link_status:up" in call(sender, "INFO"))
        self.assertRegex(call(other, "CLIENT INFO"), b"^id=%d .* name=n .* db=3 .* user=app " % before)
        self.assertRaises(redis.exceptions.NoPermissionError, call, other, "ECHO x")
        self.assertRaises(redis.ConnectionError, call, watcher, "PING")
        self.assertEqual(call(sender, "REPLICAOF NO ONE"), b"OK")
        self.assertEqual(call(sender, "SET key value"), b"OK")

    def test_replicas_dial_what_their_files_say_not_what_the_master_announces(self):
        first = self.server("--replica-announce-port", "1", password="secret")
        second = self.replica(first, password="secret")
        third = self.replica(second, password="secret")
        first.start().ready().redis.set("key", "old")
        for server in second, third:
            server.start()
        until(lambda: third.redis.get("key") == "old")
        first.redis.set("key", "new")
        until(lambda: third.redis.get("key") == "new")
        self.assertEqual(third.redis.info()["master_link_status"], "up")

    def test_a_replica_of_a_replica_stays_with_it(self):
        master = self.server().start().ready()
        middle = self.replica(master).start()
        last = self.replica(middle).start()
        master.redis.set("key", "value")
        until(lambda: last.redis.info()["master_link_status"] == "up" and last.redis.get("key"))
        self.assertIsNone(last.redis.get("missing"))
        self.assertEqual(last.redis.role()[1:4], ["127.0.0.1", middle.port, "connected"])
        self.assertEqual(master.redis.info()["connected_slaves"], 1)
        for server in master, last:
            until(lambda: f"is a replica of 127.0.0.1:{middle.port}" in cli(server, "status").stdout)
        middle.redis.execute_command("REPLICAOF", "NO", "ONE")
        middle.redis.set("key", "apart")
        until(lambda: last.redis.get("key") == "apart")
        self.assertEqual(master.redis.get("key"), "value")
        until(lambda: not list(last.folder.glob("*.replaced-*")))

    def test_a_foreign_server_at_the_address_of_a_replica_gets_no_password(self):
        master = self.server(password="the-password").start().ready()
        replica = self.replica(master, password="the-password").start()
        until(lambda: "group_member1" in master.redis.info())
        replica.stop()
        with socket.create_server(("127.0.0.1", replica.port)) as stranger:
            stranger.settimeout(60)
            end = time.monotonic() + 2  # two rounds of probes
            while time.monotonic() < end:
                with stranger.accept()[0] as link:
                    self.assertNotIn(b"the-password", link.recv(4096))

    def test_a_replica_whose_acks_need_a_disk_waits_for_its_master(self):
        master = self.server()
        replica = self.replica(master, "--write-ack", "quorum-durable").start().ready()
        replica.stop()
        self.assertEqual(redis_cli(replica.start().ready().port, "client ack disk"), "OK\n")
        master.start().ready().redis.set("key", "value")
        until(lambda: replica.redis.get("key") == "value")

    def test_passwords_that_are_set_later_guard_the_port_of_the_node(self):
        master, other = self.server().start().ready(), self.server().start().ready()
        master.redis.set("key", "value")
        self.assertEqual(cli(master, "get", "key").returncode, 0)
        master.redis.config_set("requirepass", "p")
        self.assertNotEqual(cli(master, "get", "key").returncode, 0)

        other.redis.config_set("masterauth", "p")
        other.redis.execute_command("REPLICAOF", "127.0.0.1", master.port)
        until(lambda: other.redis.get("key") == "value" and "group_member1" in master.redis.info())
        self.assertEqual(other.redis.config_get("masterauth"), {"masterauth": "p"})
        master.redis.config_set("requirepass", "another")  # it waits for no read replica
        self.assertNotEqual(cli(master, "get", "key", password="p").returncode, 0)

    def master_that_knows(self, other):
        """Its file is that of a former master, and the one of `other` names nobody."""
        port = self.deployment.free_port()
        server = self.deployment.add(["redis.conf"], port)
        name = other.redis.info("server")["node_id"]
        (server.folder / "redis.conf").write_text(
            f"port {port}\n#known-servers 127.0.0.1:{port} 127.0.0.1:{other.port} {name}\n")
        return server

    def backup_into(self, server):
        """One of Redis, with one key."""
        (server.folder / "dump.rdb").write_bytes(b"REDIS0009\xfe\0\0\6backup\1v\xff" + bytes(8))
        return server

    def test_an_empty_master_is_told_of_a_restored_backup_and_follows(self):
        empty = self.server().start().ready()
        self.backup_into(self.master_that_knows(empty)).start()
        until(lambda: empty.redis.get("backup"))

    def test_a_replica_with_a_leftover_dump_follows_a_master_that_needs_it_to_write(self):
        master = self.server("--min-replicas-to-write", "1").start().ready()
        self.assertIn("NOREPLICAS", redis_cli(master.port, "set key value"))
        replica = self.backup_into(self.replica(master)).start()
        until(lambda: master.redis.set("key", "value"))
        until(lambda: replica.redis.mget("key", "backup") == ["value", None])
        replica.redis.save()
        kept, = replica.folder.glob("dump.rdb.kept-*")
        self.assertIn(b"backup", kept.read_bytes())

    def test_a_dump_without_keys_is_no_backup(self):
        master = self.server().start().ready()
        master.redis.set("key", "value")
        late = self.master_that_knows(master)
        (late.folder / "dump.rdb").write_bytes(b"REDIS0009\xff" + bytes(8))
        late.start()
        until(lambda: late.redis.get("key"))

    def test_a_server_with_a_backup_waits_beside_a_group_with_writes_and_says_why(self):
        master = self.server().start().ready()
        master.redis.set("key", "value")
        late = self.backup_into(self.master_that_knows(master)).start()
        until(lambda: "start this server first" in cli(late, "explain").stdout)
        late.redis.execute_command("REPLICAOF", "127.0.0.1", master.port)
        until(lambda: late.redis.mget("key", "backup") == ["value", None])

    def test_a_server_answers_loading_while_it_founds_a_group_from_a_small_dump(self):
        server = self.backup_into(self.server("--replicaof", "127.0.0.1", str(self.deployment.free_port()))).start()
        until(lambda: "master_link_status" in server.redis.info())
        (server.folder / "dump.rdb").unlink()
        os.mkfifo(server.folder / "dump.rdb")  # Reading it blocks, like a very slow disk.
        with socket.create_connection(("127.0.0.1", server.port)) as operator:
            operator.sendall(b"REPLICAOF NO ONE\r\n")
            # A connection from before the load gets no answer until the load ends.
            until(lambda: "role" not in redis.Redis("127.0.0.1", server.port, socket_timeout=0.5).info())
            self.assertIn("LOADING", redis_cli(server.port, "ping"))
        server.stop()

    def test_a_manual_failover_may_repoint_the_others_before_the_promotion(self):
        old = self.server().start().ready()
        new, other = self.replica(old).start(), self.replica(old).start()
        old.redis.set("key", "value")
        until(lambda: new.redis.get("key") and other.redis.get("key"))
        for server in other, old:
            server.redis.execute_command("REPLICAOF", "127.0.0.1", new.port)
        self.assertIn("READONLY", redis_cli(old.port, "set late write"))
        until(lambda: new.redis.execute_command("REPLICAOF", "NO", "ONE"))
        until(lambda: new.redis.set("new", "master"))
        for server in other, old:
            until(lambda: server.redis.mget("key", "new") == ["value", "master"])

    def test_a_master_whose_file_now_says_replicaof_takes_no_write(self):
        old, new = self.server().start().ready(), self.server()
        old.stop(signal.SIGTERM)
        old.command += ["--replicaof", "127.0.0.1", str(new.port)]
        self.assertEqual(old.start().ready().redis.role()[:4], ["slave", "127.0.0.1", new.port, "connect"])
        with self.assertRaises(redis.ReadOnlyError):
            old.redis.set("key", "lost")
        self.assertIn("TAKES NO WRITES", cli(old, "status").stdout)
        new.start().ready().redis.set("key", "value")
        until(lambda: old.redis.get("key") == "value")


class WithSentinels(Test):
    def test_monitor_alone_and_the_loss_of_the_masters_host(self):
        first = self.server(password="p")
        servers = [first, self.replica(first, password="p"), self.replica(first, password="p")]
        calls = self.deployment.root / "calls"
        script = self.deployment.root / "script"
        script.write_text(f'#!/bin/sh\necho "$@" >> {calls}\n')
        script.chmod(0o700)
        calls.touch()
        sentinels = [self.sentinel(first, "sentinel auth-pass m p",
                                   f"sentinel notification-script m {script}",
                                   f"sentinel client-reconfig-script m {script}")
                     for _ in range(3)]
        first_text = (sentinels[0].folder / "sentinel.conf").read_text()
        for process in sentinels + servers:
            process.start()
        for sentinel in sentinels:
            until(lambda: all_found(sentinel.ready(), "m", 2, 3)
                  and sentinel.redis.execute_command("SENTINEL", "CKQUORUM", "m"))
        until(lambda: first.redis.info().get("members_change") is None and all(map(votes, servers)))
        first.redis.set("key", "value")
        self.assertEqual(first.redis.wait(2, 0), 2)

        first.stop()
        sentinels[0].stop()
        wipe(first.folder)
        (sentinels[0].folder / "sentinel.conf").write_text(first_text)
        no_longer_announced(sentinels[1:], "m", first)
        announced = self.announcements(sentinels, "m")
        first.start()
        sentinels[0].start()
        until(lambda: first.redis.get("key") == "value" and votes(first))
        new = until(lambda: announced_port(sentinels[0], "m"))
        self.assertEqual(until(lambda: announced), {new})
        self.assertNotEqual(new, first.port)
        switch = f"127.0.0.1 {first.port} 127.0.0.1 {new}\n"
        until(lambda: f"+switch-master m {switch}" in calls.read_text()
              and calls.read_text().count(f"m leader start {switch}") >= 2)

        until(lambda: f"monitor m 127.0.0.1 {new} 2\n"
              in (sentinels[1].folder / "sentinel.conf").read_text())

        # A sentinel that restarts finds the group, although the master of its file is down.
        first.stop()
        sentinels[1].stop()
        file = sentinels[1].folder / "sentinel.conf"
        file.write_text(file.read_text().replace(f" {new} 2\n", f" {first.port} 2\n"))
        sentinels[1].start()
        until(lambda: sentinels[1].redis.sentinel_get_master_addr_by_name("m") == ("127.0.0.1", new))

    def test_handovers_and_the_commands_of_a_sentinel(self):
        servers, sentinels = self.deployment.add_hosts()
        for process in servers + sentinels[:1]:
            process.start()
        sentinel = sentinels[0].ready().redis

        def moves_from(old):
            until(lambda: sentinel.sentinel_get_master_addr_by_name("s6l")[1] != old.port)
            port = sentinel.sentinel_get_master_addr_by_name("s6l")[1]
            return next(server for server in servers if server.port == port)

        until(lambda: all_found(sentinels[0], "s6l", 2, 1) and all(map(votes, servers)))
        self.assertEqual(servers[0].redis.wait(2, 0), 2)
        # A replica that started later can be linked before it has answered a ping.
        until(lambda: not any(field.endswith("_down_reason") for field in servers[0].redis.info()))
        idle = self.enterContext(connection(servers[0]))
        servers[0].redis.execute_command("FAILOVER", "TO", "127.0.0.1", servers[2].port)
        self.assertEqual(idle.recv(1), b"")
        self.assertIs(moves_from(servers[0]), servers[2])
        servers[2].redis.config_set("replica-forward-writes", "yes")
        idle = self.enterContext(connection(servers[2]))
        sentinel.sentinel_failover("s6l")
        master = moves_from(servers[2])
        until(lambda: servers[2].redis.info().get("master_link_status") == "up")
        idle.sendall(b"SET key forwarded\r\n")
        self.assertEqual(idle.recv(100), b"+OK\r\n")
        master.redis.execute_command("FAILOVER", "TO", "127.0.0.1", servers[2].port)
        self.assertIs(moves_from(master), servers[2])
        until(lambda: servers[2].redis.set("key", "value"))
        servers[2].stop(signal.SIGTERM)
        master = moves_from(servers[2])
        self.assertEqual(master.redis.get("key"), "value")
        self.assertIn(f"replicaof 127.0.0.1 {master.port}\n", (servers[2].folder / "redis.conf").read_text())

        self.assertEqual(sentinel.execute_command("ROLE"), ["sentinel", ["s6l"]])
        self.assertEqual(sentinel.execute_command("SENTINEL", "MYID"),
                         "b16319cdc0783a0bf3b49e3f60759c3a173cbe7b")
        sentinel.sentinel_set("s6l", "down-after-milliseconds", 700)
        self.assertEqual(sentinel.sentinel_master("s6l")["down-after-milliseconds"], 700)
        with self.assertRaisesRegex(redis.ResponseError, "Invalid argument '0'"):
            sentinel.sentinel_set("s6l", "quorum", 0)
        self.assertEqual(sentinel.execute_command("SENTINEL", "RESET", "s*"), 1)
        sentinel.sentinel_remove("s6l")
        self.assertEqual(sentinel.sentinel_masters(), {})
        sentinel.sentinel_monitor("again", "127.0.0.1", master.port, 2)
        sentinel.sentinel_set("again", "auth-pass", PASSWORD)
        until(lambda: all_found(sentinels[0], "again", 2, 1))


class WithFiles(Test):
    def hosts(self, count, *arguments):
        """Servers with a redis.conf; all but the first are its replicas."""
        ports = [self.deployment.free_port() for _ in range(count)]
        servers = [self.deployment.add(["redis.conf", *arguments], port) for port in ports]
        for server in servers:
            (server.folder / "redis.conf").write_text(f"port {server.port}\n" + (
                f"replicaof 127.0.0.1 {ports[0]}\n" if server.port != ports[0] else ""))
        return servers

    def name(self, beside, ports):
        for server in beside:
            (server.folder / "sentinel.conf").write_text(
                f"sentinel monitor m 127.0.0.1 {ports[0]} 2\n" +
                "".join(f"sentinel known-replica m 127.0.0.1 {port}\n" for port in ports[1:]))

    def become_one_group(self, servers, key):
        until(lambda: any(until(each.redis.info)["role"] == "master"
                          and each.redis.set(key, "value") for each in servers))
        for server in servers:
            until(lambda: server.redis.get(key) == "value")

    def group_of_three(self, servers=None):
        """A strict one. Returns the master, and then its replicas."""
        servers = servers or strict(self.hosts(3))
        for server in servers:
            server.start()
        until(lambda: all(map(votes, servers)) and "members_change" not in servers[0].redis.info())
        self.become_one_group(servers, "before")
        servers.sort(key=lambda server: server.redis.role()[0])
        self.assertEqual(servers[0].redis.wait(2, 0), 2)  # now they have it after a kill, too
        return servers


class UndoAMistake(WithFiles):
    def follow_the_guide(self, servers):
        """Runs the commands that recovery.md has for servers."""
        guide = (pathlib.Path(__file__).parents[2] / "docs/server/recovery.md").read_text()
        blocks = guide.split("## Undoing a mistake")[1].split("```")
        move, find, restore = (block.removeprefix("sh") for block in blocks[1:6:2])

        def run(server, script):
            script = script.replace("vigil-6379", f"vigil-{server.port}")
            path = f"{pathlib.Path(self.deployment.program).parent}:{os.environ['PATH']}"
            return subprocess.check_output(["sh", "-ec", script], cwd=server.folder, text=True,
                                           env=os.environ | {"PATH": path})

        first = servers[0]
        sentinel = self.sentinel(first, "sentinel quorum m 1").start()
        master = self.group_of_three(list(servers))[0].redis
        master.hset("order:7", "state", "paid")
        master.execute_command("QUEUE.PUSH", "mail", "before")
        master.flushall()
        master.execute_command("QUEUE.PUSH", "mail", "after")
        master.set("later", "value")
        self.assertEqual(master.wait(2, 0), 2)
        for process in sentinel, *servers:
            process.stop(signal.SIGTERM)
        for server in servers:
            run(server, move)
        flush = int(run(first, find).split()[0])
        run(first, restore.replace("1041", str(flush - 1)))
        for process in *servers, sentinel:
            process.start()
        for server in servers:
            until(lambda: server.redis.hget("order:7", "state") == "paid")
            self.assertIsNone(server.redis.get("later"))
            self.assertEqual(server.redis.execute_command("QUEUE.STATUS", "mail")[:2], ["ready", 1])
        until(lambda: all(map(votes, servers)))
        self.become_one_group(servers, "after")

    def test_in_strict_mode(self):
        self.follow_the_guide(strict(self.hosts(3, "--appendonly", "yes")))

    def test_in_available_mode_with_saves(self):
        self.follow_the_guide(self.hosts(3, "--save", "9000 1", "--write-ack", "1"))


class FilesThatDisagree(WithFiles):
    def test_a_strict_group_begins_with_all_its_initial_members(self):
        servers = first, second = strict([self.server(), self.server()])
        first.start()
        until(lambda: f"waits for 127.0.0.1:{second.port}" in cli(first, "explain").stdout)
        second.start()
        self.become_one_group(servers, "key")

    def test_one_server_with_data_grows_to_three(self):
        servers = self.hosts(3)
        servers[0].start().ready().redis.set("old", "data")
        servers[0].stop(signal.SIGTERM)
        self.name(servers, [server.port for server in servers])
        for server in reversed(servers):
            server.start()
        self.become_one_group(servers, "key")
        self.assertEqual([server.redis.get("old") for server in servers], ["data"] * 3)


class WhoseDataWin(WithFiles):
    def test_caches_that_return_under_new_names_keep_their_quorum(self):
        cache = ["--write-ack", "quorum", "--save", "", "--appendonly", "no"]
        master, *replicas = (server.start() for server in strict(self.hosts(3, *cache)))
        until(lambda: all(map(votes, replicas)))
        for old in replicas:
            old.stop(signal.SIGTERM)
            new = self.replica(master, *cache).start()
            until(lambda: new.redis.info("replication")["master_link_status"] == "up")
        self.assertTrue(master.redis.set("key", "value"))

    def test_a_replica_that_is_cut_off_does_not_become_master(self):
        *majority, alone = servers = self.group_of_three()
        alone.stop()
        self.assertEqual(redis_cli(majority[0].port, "client ack quorum", "set key value"),
                         "OK\nOK\n")
        for server in majority:
            server.child.send_signal(signal.SIGSTOP)
        try:
            with self.assertRaisesRegex(redis.ResponseError, "vigil-cli --address .* recover"):
                alone.start().ready().redis.execute_command("REPLICAOF", "NO", "ONE")
        finally:
            for server in majority:
                server.child.send_signal(signal.SIGCONT)
        self.become_one_group(servers, "after")
        self.assertEqual([server.redis.get("key") for server in servers], ["value"] * 3)

    def test_servers_that_a_recovery_left_out_set_their_data_aside(self):
        *majority, alone = servers = self.group_of_three()
        alone.stop()
        self.assertEqual(redis_cli(majority[0].port, "client ack quorum", "set key value"),
                         "OK\nOK\n")
        for server in majority:
            server.stop()
        alone.start().ready()
        until(lambda: cli(alone, "recover", "--yes").returncode == 0)
        for server in majority:
            server.start().ready()
        for server in majority:
            until(lambda: list(server.folder.glob("*.replaced-*")))
        self.become_one_group(servers, "after")
        self.assertEqual(len(list(majority[1].folder.glob("*.replaced-*"))), 1)

    def test_a_sentinel_that_starts_in_an_outage_does_not_promote_the_first_server_to_return(self):
        master, other, stale = servers = [server.start() for server in self.hosts(3)]
        sentinel = self.sentinel(master, "sentinel quorum m 1",
                                 "sentinel down-after-milliseconds m 2000").start()
        until(lambda: all(map(votes, servers)) and len(sentinel.redis.sentinel_slaves("m")) == 2)
        until(lambda: f" {stale.port}\n" in (sentinel.folder / "sentinel.conf").read_text())
        for process in sentinel, stale:
            process.stop()
        self.become_one_group([master, other], "key")
        for server in other, master:
            server.stop()
        sentinel.start().ready()
        time.sleep(2)  # The stale server just misses the first failover attempt.
        stale.start().ready()
        with self.assertRaises(TimeoutError):
            until(lambda: stale.redis.role()[0] == "master", seconds=12)
        for server in master, other:
            server.start()
        self.become_one_group(servers, "after")
        self.assertEqual([server.redis.get("key") for server in servers], ["value"] * 3)

    def test_a_reset_releases_a_replica_that_has_just_detached(self):
        master, _, copy = servers = [server.start() for server in self.hosts(3)]
        sentinel = self.sentinel(master, "sentinel quorum m 1").start()
        until(lambda: all(map(votes, servers)) and len(sentinel.redis.sentinel_slaves("m")) == 2)
        copy.redis.slaveof()
        sentinel.redis.execute_command("SENTINEL", "RESET", "m")
        until(lambda: f" {copy.port}\n" not in (sentinel.folder / "sentinel.conf").read_text())
        self.assertEqual(copy.redis.role()[0], "master")

    def test_a_reset_forgets_a_stopped_voter_so_that_its_address_can_be_reused(self):
        master, _, reused = servers = [server.start() for server in self.hosts(3)]
        sentinel = self.sentinel(master, "sentinel quorum m 1").start()
        until(lambda: all(map(votes, servers)) and len(sentinel.redis.sentinel_slaves("m")) == 2)
        until(lambda: "members_change" not in master.redis.info())
        reused.stop()
        sentinel.redis.execute_command("SENTINEL", "RESET", "m")
        until(lambda: f":{reused.port}" not in cli(master, "status").stdout)

    def test_a_killed_master_is_replaced_long_before_down_after(self):
        master, *replicas = servers = [server.start() for server in self.hosts(3)]
        sentinel = self.sentinel(master, "sentinel quorum m 1",
                                 "sentinel down-after-milliseconds m 600000").start()
        until(lambda: all(map(votes, servers)) and len(sentinel.redis.sentinel_slaves("m")) == 2)
        until(lambda: "members_change" not in master.redis.info())
        master.stop()
        self.become_one_group(replicas, "after")

    def test_the_append_only_file_of_a_master_outranks_the_dump_of_its_replica(self):
        master, replica, _ = servers = strict(self.hosts(3, "--appendonly", "yes"))
        (master.folder / "appendonly.aof").write_bytes(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\nnew\r\n")
        (replica.folder / "dump.rdb").write_bytes(b"REDIS0009\xfe\0\0\1k\3old\xff" + bytes(8))
        self.group_of_three(servers)
        self.assertEqual(replica.redis.get("k"), "new")

    def test_the_available_mode_promises_no_quorum(self):
        self.assertRegex(redis_cli(self.server().start().ready().port, "client ack quorum"),
                         "^ERR .* write-ack quorum")

    def test_a_write_ack_that_is_a_number_holds_for_queues_too(self):
        master, replica = self.hosts(2, "--write-ack", "1")
        for process in master, replica, self.sentinel(master, "sentinel quorum m 1"):
            process.start()
        until(lambda: master.redis.execute_command("QUEUE.PUSH", "jobs", "data"))
        self.assertEqual(replica.redis.execute_command("QUEUE.STATUS", "jobs")[:2], ["ready", 1])

    def test_the_mode_is_the_groups_and_changes_when_all_ask(self):
        master, *replicas = servers = self.group_of_three()
        for server in *replicas, master:
            self.assertEqual(until(server.redis.info)["failover_mode"], "strict")
            server.stop(signal.SIGTERM)
            server.command += ["--write-ack", "memory"]
            server.start().ready()
            if server is not master:
                self.assertIn("write-ack", server.redis.info()["failover_mode_warning"])
                until(lambda: server.redis.info()["master_link_status"] == "up")
        for server in servers:
            until(lambda: server.redis.info()["failover_mode"] == "available")

    def test_an_empty_strict_server_says_what_to_add(self):
        server = self.server("--write-ack", "quorum").start()
        advice = f"initial-members 127.0.0.1:{server.port}"
        until(lambda: advice in self.deployment.logs())
        self.assertIn(advice, cli(server, "explain").stdout)
        self.assertRaises(redis.ResponseError, server.redis.set, "key", "value")

    def test_a_lone_server_that_turns_strict_takes_no_write_from_vigil_cli_either(self):
        server = self.server().start().ready()
        server.stop(signal.SIGTERM)
        server.command += ["--write-ack", "quorum"]
        server.start()
        until(lambda: "NOREPLICAS" in redis_cli(server.port, "set k 1"))
        self.assertIn("waits for a replica", cli(server, "--timeout", "500ms", "set", "k", "1").stderr)
        self.assertIsNone(server.redis.get("k"))

    def test_a_damaged_first_server_finds_its_group_without_any_file(self):
        first = self.server()
        servers = self.group_of_three(strict([first, self.replica(first), self.replica(first)]))
        until(lambda: (first.folder / f"vigil-{first.port}/placement").read_text().count("peer") == 2)
        first.stop()
        for log in first.folder.glob("vigil-*/data/*.log"):
            log.unlink()
        del first.command[-2:]  # Its initial-members now names only itself.
        first.start()
        self.become_one_group(servers, "after")
        self.assertEqual(first.redis.get("before"), "value")
        until(lambda: "initial-members" in cli(first, "explain").stdout)

    def test_a_master_without_its_quorum_answers_no_script(self):
        master, *replicas = self.group_of_three()
        for server in replicas:
            server.stop()
        until(lambda: "NOREPLICAS" in redis_cli(master.port, "set job 1"))
        with self.assertRaisesRegex(redis.ResponseError, "NOREPLICAS|quorum"):
            master.redis.eval("return redis.call('exists', KEYS[1])", 1, "job")

    def test_a_master_that_returns_empty_acknowledges_no_quorum_write(self):
        first = self.server()
        second = self.replica(first)
        for process in strict([first, second]):
            process.start()
        until(lambda: votes(second) and first.redis.info().get("members_change") is None)
        self.assertEqual(first.redis.wait(1, 0), 1)  # its vote is on its disk
        for server in second, first:
            server.stop()
        wipe(first.folder)
        first.start()
        until(lambda: "initial-members" in cli(first, "explain").stdout)
        self.assertRaises(redis.ResponseError, first.redis.set, "key", "value")
        second.start()
        self.become_one_group([first, second], "key")


class WhatIsReported(WithFiles):
    def watched_group(self):
        servers = self.group_of_three()
        sentinel = self.sentinel(servers[0], "sentinel quorum m 1").start()
        until(lambda: self.quorum_check(sentinel.ready()).startswith("OK 1 usable"))
        return *servers, sentinel

    def quorum_check(self, sentinel):
        return redis_cli(sentinel.port, "sentinel ckquorum m")

    def test_without_a_master_the_last_one_is_named(self):
        master, replica, _, sentinel = self.watched_group()
        for server in replica, master:
            server.stop()
        no_longer_announced([sentinel], "m", master)
        self.assertEqual(sentinel.redis.sentinel_get_master_addr_by_name("m"),
                         ("127.0.0.1", master.port))
        self.assertIsNone(sentinel.redis.sentinel_get_master_addr_by_name("unknown"))

    def test_replicas_that_are_down_or_have_lost_their_disks_do_not_count(self):
        master, *replicas, sentinel = self.watched_group()

        def links():
            return [each["master-link-status"] for each in sentinel.redis.sentinel_slaves("m")]

        replicas[0].stop()
        until(lambda: self.quorum_check(sentinel).startswith("NOQUORUM 1 usable"))
        replicas[1].stop()
        until(lambda: links() == ["err"] * 2)  # what the sentinel says from now on is new
        for replica in replicas:
            wipe(replica.folder)
            replica.start()
        for replica in replicas:
            until(lambda: replica.redis.role()[3] == "handshake")
            self.assertEqual(replica.redis.info()["master_link_status"], "down")
        until(lambda: [master.redis.info().get(f"slave{i}", {}).get("state") for i in (0, 1)]
              == ["wait_vote"] * 2)
        self.assertEqual(master.redis.role()[2], [])
        self.assertEqual(cli(master, "status").stdout.count(" no vote "), 2)
        self.assertRegex(self.quorum_check(sentinel), "^NOQUORUM")
        self.assertEqual(links(), ["err"] * 2)


class Rewriting(WithFiles):
    def test_settings_and_users_survive_and_redis_reads_them(self):
        [server] = self.hosts(1)
        link = server.folder / "redis.conf"
        file = link.rename(server.folder / "real.conf")
        link.symlink_to(file)
        file.chmod(0o640)
        file.write_text(file.read_text() + "include more.conf\ndir data\n")
        (server.folder / "more.conf").write_text("timeout 100\n")
        (server.folder / "data").mkdir()
        said = {"timeout": "200", "save": "900 1 300 10", "masteruser": "a \"b'\n",
                "replica-priority": "0", "client-output-buffer-limit": "normal 0 0 0 slave 0 0 0 pubsub 0 0 0"}
        server.start().ready().redis.set("key", "value")
        for name, value in said.items():
            server.redis.config_set(name, value)
        server.redis.execute_command("ACL", "SETUSER", "u", "on", ">p", "~it's", "+get", "(+set ~a)")
        server.redis.config_rewrite()
        self.assertEqual((link.is_symlink(), file.stat().st_mode & 0o777), (True, 0o640))
        for program in server.command[0], "redis-server":
            server.stop(signal.SIGTERM)
            server.command[0] = program
            self.assertEqual(server.start().ready().redis.config_get(*said), said)
            self.assertEqual(server.redis.execute_command("ACL", "DRYRUN", "u", "get", "it's"), "OK")
            if program != "redis-server" or MAY_FORK:
                self.assertEqual(server.redis.get("key"), "value")
            until(lambda: server.redis.set("other", "value"))

    def test_monitors_survive_and_redis_reads_them(self):
        master = self.server()
        sentinel = self.sentinel(master).start().ready()
        own_id = sentinel.redis.execute_command("SENTINEL", "MYID")
        sentinel.redis.execute_command("ACL", "SETUSER", "u")
        sentinel.redis.sentinel_flushconfig()
        sentinel.redis.sentinel_remove("m")
        sentinel.redis.sentinel_monitor("n", "localhost", master.port, 2)
        sentinel.redis.execute_command("SENTINEL", "SET", "n", "quorum", 3, "failover-timeout", 7000)
        for program in sentinel.command[0], "redis-server":
            sentinel.stop()
            sentinel.command[0] = program
            [state] = sentinel.start().ready().redis.sentinel_masters().values()
            self.assertEqual((state["name"], state["quorum"], state["failover-timeout"]), ("n", 3, 7000))
            self.assertEqual(sentinel.redis.execute_command("SENTINEL", "MYID"), own_id)
            self.assertIn("u", sentinel.redis.acl_users())

    def test_a_file_that_cannot_be_replaced_and_cannot_grow(self):
        sentinel = self.sentinel(self.server(), "#" * 100_000)  # longer than the log gets
        file = sentinel.folder / "other name"
        file.hardlink_to(sentinel.folder / "sentinel.conf")
        pid = sentinel.start(restore_signals=False).ready().child.pid  # SIGXFSZ stays ignored
        old = file.read_text()
        limits = resource.prlimit(pid, resource.RLIMIT_FSIZE)
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (len(old) + 5, limits[1]))
        with self.assertRaisesRegex(redis.ResponseError, "not saved"):
            sentinel.redis.sentinel_set("m", "auth-pass", "p")
        self.assertEqual(file.read_text().strip(), old.strip())
        resource.prlimit(pid, resource.RLIMIT_FSIZE, limits)
        sentinel.redis.sentinel_flushconfig()
        self.assertEqual(file.read_text(), old + "sentinel auth-pass m p\n")
        sentinel.redis.sentinel_set("m", "auth-pass", "")
        self.assertEqual(file.read_text(), old)

    def test_a_master_with_one_replica_fails_over_and_all_files_say_so(self):
        servers = old, new = self.hosts(2)
        sentinel = self.sentinel(old, "sentinel quorum m 1")
        for process in old, new, sentinel:
            process.start()

        def says(process, text):
            return text in next(process.folder.glob("*.conf")).read_text()

        until(lambda: votes(new) and says(old, "#known-servers") and all_found(sentinel, "m", 1, 1))
        old.stop()
        until(lambda: not says(new, "replicaof") and says(sentinel, f"known-replica m 127.0.0.1 {old.port}"))
        wipe(old.folder)
        self.assertEqual(until(old.start().redis.role)[0], "slave")
        self.become_one_group(servers, "key")
        until(lambda: says(old, f"replicaof 127.0.0.1 {new.port}"))


class Starting(Test):
    def test_the_probe_of_an_operator_sees_a_replica_that_has_no_master_yet(self):
        server = self.replica(self.server()).start()
        until(server.redis.info)
        info = redis_cli(server.port, "info replication")
        self.assertEqual(re.findall(r"\S*(?:role|master_host)\S*", info),
                         ["role:slave", "master_host:127.0.0.1"])

    def test_redis_sentinel_reports_all_faults_of_its_file(self):
        link = self.deployment.root / "redis-sentinel"
        link.symlink_to(self.deployment.program)
        text = 'dir "\nport x\ninclude none\nuser a -flushal\nsentinel x\nsentinel announce-ip a'
        said = subprocess.run([link, "-"], input=text, capture_output=True, text=True, check=False)
        self.assertEqual(sorted(re.findall(r"line (\d)", said.stderr)), list("12345"))

    def test_caches_replicate_without_a_writable_directory(self):
        lines = ("--save", "", "--dir", "/proc/sys")  # not even root may write there
        master = self.server(*lines).start().ready()
        replica = self.replica(master, *lines).start()
        master.redis.set("key", "value")
        until(lambda: replica.redis.get("key") == "value")

    def test_caches_store_nothing_and_fail_over_by_hand(self):
        master = self.server("--save", "").start().ready()
        replica, other = (self.replica(master, "--save", "").start() for _ in range(2))
        master.redis.hset("key", "field", "value")
        until(lambda: replica.redis.exists("key"))
        self.assertRaisesRegex(redis.ResponseError, "store nothing",
                               master.redis.config_set, "appendonly", "yes")
        replica.redis.execute_command("REPLICAOF", "NO", "ONE")
        replica.redis.set("later", "value")
        until(lambda: other.redis.execute_command("REPLICAOF", "127.0.0.1", replica.port))
        until(lambda: other.redis.exists("key", "later") == 2)
        for each in master, replica, other:
            self.assertEqual([file.suffix for file in each.folder.iterdir()], [".log"])

    def test_a_cache_keeps_its_data_until_it_has_those_of_its_new_master(self):
        moving = self.server("--save", "").start().ready()
        moving.redis.hset("key", "field", "value")
        moving.redis.execute_command("CACHE.SET", "pages", "home", "page")
        # This server refuses replicas, so the sync never ends.
        target, = strict([self.server()])
        target.start().ready()
        until(lambda: target.redis.set("other", "value"))
        moving.redis.execute_command("REPLICAOF", "127.0.0.1", target.port)
        self.assertRaises(redis.BusyLoadingError, moving.redis.get, "key")
        moving.redis.execute_command("REPLICAOF", "NO", "ONE")
        until(lambda: moving.redis.hget("key", "field") == "value")
        self.assertIn("page", moving.redis.execute_command("CACHE.GETIFPRESENT", "pages", "home"))
        replica = self.replica(moving, "--save", "").start()
        until(lambda: replica.redis.exists("key"))

    def test_a_server_that_has_data_does_not_start_to_store_nothing(self):
        server = self.server().start().ready()
        server.stop()
        server.command += ["--save", ""]
        self.assertEqual(server.start().wait(), 1)
        self.assertIn("To keep them, set appendonly yes", self.deployment.logs())

    def test_process_settings_can_change_at_run_time(self):
        master = self.server().start().ready()
        replica = self.replica(master, "--loglevel", "warning").start().ready()
        sentinel = self.sentinel(master).start()
        until(lambda: votes(replica))
        for host in "localhost", "":
            replica.redis.config_set("replica-announce-ip", host)
            shown = host or "127.0.0.1"
            until(lambda: master.redis.info()["slave0"]["ip"] == shown)
            until(lambda: [each["ip"] for each in sentinel.redis.sentinel_slaves("m")] == [shown])
        replica.redis.config_set("loglevel", "notice", "appendfsync", "always")
        until(lambda: "option fsync is 'always'" in self.deployment.logs())


class Passwords(Test):
    def voters(self, password):
        master = self.server(password=password).start().ready()
        replicas = [self.replica(master, password=password).start() for _ in range(2)]
        sentinel = self.sentinel(master, f"sentinel auth-pass m {password}" if password else "")
        sentinel.start()
        until(lambda: all(map(votes, replicas)))
        sentinel.stop(signal.SIGTERM)
        return [*replicas, master]

    def log_in(self, server, password):
        server.redis.connection_pool.connection_kwargs["password"] = password
        server.redis.connection_pool.disconnect()
        server.redis.connection_pool.reset()

    def by_command(self, server, password):
        server.redis.config_set("requirepass", password, "masterauth", password)
        self.log_in(server, password)

    def by_restart(self, server, password):
        server.stop(signal.SIGTERM)
        server.command += ["--requirepass", password, "--masterauth", password]
        self.log_in(server.start(), password)

    def write(self, servers, key):
        until(lambda: any(each.redis.role()[0] == "master" and each.redis.set(key, "value")
                          for each in servers))
        until(lambda: all(each.redis.get(key) for each in servers))

    def await_withdrawal(self, servers, password):
        for each in servers:
            until(lambda: "shared secret" in cli(each, "status", password=password).stderr)

    def change_one_by_one(self, change):
        servers = self.voters(None)
        for old, new in (("", "first"), ("first", "second"), ("second", "")):
            for server in servers:
                change(server, new)
                self.write(servers, f"{server.port} {new}")
            self.await_withdrawal(servers, old)
        self.assertEqual([each.redis.dbsize() for each in servers], [9] * 3)

    def test_a_sentinel_names_a_new_master_that_has_dropped_the_old_masters_password(self):
        *replicas, master = self.voters("old")
        # The sentinel must not need to wait for this time.
        sentinel = self.sentinel(master, "sentinel auth-pass m old",
                                 "sentinel down-after-milliseconds m 3600000").start()
        until(lambda: [each["runid"] != "" for each in sentinel.redis.sentinel_slaves("m")]
              == [True] * 2)
        for server in master, *replicas:
            server.redis.execute_command("ACL", "SETUSER", "default", ">new")
            server.redis.config_set("masterauth", "new")
            self.log_in(server, "new")
        sentinel.redis.sentinel_set("m", "auth-pass", "new")
        for server in replicas:
            server.redis.execute_command("ACL", "SETUSER", "default", "<old")
        for server in replicas:
            until(lambda: "shared secret" in cli(server, "status", password="old").stderr)
        master.stop()
        until(lambda: sentinel.redis.sentinel_get_master_addr_by_name("m")[1] != master.port)

    def test_a_password_is_set_changed_and_removed_by_command(self):
        self.change_one_by_one(self.by_command)

    def test_a_password_is_set_changed_and_removed_by_restarts(self):
        self.change_one_by_one(self.by_restart)

    def test_a_replaced_password_that_is_left_in_masterauth_stops_working(self):
        servers = self.voters("old")
        for each in servers:
            each.redis.config_set("masterauth", "old", "requirepass", "new")
            self.log_in(each, "new")
        self.await_withdrawal(servers, "old")
        self.write(servers, "key")
        servers[1].stop()
        servers[0].stop(signal.SIGTERM)
        servers[0].command += ["--requirepass", "new", "--masterauth", "old"]
        until(servers[0].start().redis.dbsize)
        self.await_withdrawal(servers[:1], "old")

    def test_a_master_that_misses_the_change_returns_as_a_replica(self):
        *others, old = self.voters("old")
        old.stop(signal.SIGTERM)
        for each in others:
            self.by_command(each, "new")
        until(lambda: self.deployment.logs().count(f":{old.port} has the new one") >= 2)
        self.write(others, "key")
        old.start()
        until(lambda: old.redis.get("key") == "value")

    def test_a_sentinel_that_is_connected_follows_the_change(self):
        master = self.server().start().ready()
        replica = self.replica(master).start()
        sentinel = self.sentinel(master, "sentinel quorum m 1").start()
        until(lambda: votes(replica) and sentinel.redis.sentinel_master("m")["runid"])
        for each in (master, replica):
            self.by_command(each, "new")
        self.await_withdrawal((master, replica), None)
        sentinel.redis.sentinel_set("m", "down-after-milliseconds", 23000)
        until(lambda: "23s" in cli(master, "config", "get", "down_after", password="new").stdout)

    def shut_out(self, password, meanwhile):
        *others, old = self.voters(password)
        name = old.redis.info()["node_id"]
        old.stop(signal.SIGTERM)
        for each in others:
            self.by_command(each, "new")
        meanwhile(others[0], name)
        self.await_withdrawal(others, password)
        self.write(others, "key")
        old.start().ready()
        until(lambda: "rejoins when you give it" in self.deployment.logs())
        until(lambda: "NOREPLICAS" in str(old.redis.pipeline(False).set("key", "lost").execute(False)))
        old.redis.config_set("masterauth", "new")
        until(lambda: old.redis.get("key") == "value")

    def test_a_server_removed_during_the_change_rejoins_with_the_new_password(self):
        self.shut_out("old", lambda server, name: until(
            lambda: cli(server, "member", "remove", name, "--yes", password="new")
            and "group_member2" not in server.redis.info()))

    def test_the_first_password_does_not_wait_for_a_server_that_is_down(self):
        self.shut_out(None, lambda server, name: None)


class Users(Test):
    def test_sentinels_with_users_of_their_own_agree(self):
        master = self.server(password="p").start().ready()
        replica = self.replica(master, password="p").start()
        sentinels = [self.sentinel(master, "sentinel auth-pass m p", "user default off",
                                   "user peer on >s &* +@all", "sentinel sentinel-user peer",
                                   "sentinel sentinel-pass s") for _ in range(2)]
        for each in sentinels:
            each.redis.connection_pool.connection_kwargs.update(username="peer", password="s")
            self.assertIn("NOAUTH", redis_cli(each.start().ready().port, "sentinel masters"))
        for each in sentinels:
            until(lambda: each.redis.execute_command("SENTINEL", "CKQUORUM", "m"))
        master.stop()  # one of two servers needs both sentinels
        until(lambda: replica.redis.role()[0] == "master")

    def test_a_group_fails_over_with_the_least_rights_that_redis_needs(self):
        users = self.deployment.root / "users.acl"
        users.write_text("user default on >app ~* +@all -@dangerous +info\n"
                         "user copy on >c +psync +replconf +ping\n"
                         "user watch on >w +slaveof +info +config|rewrite\n")
        lines = ("--aclfile", users, "--masteruser", "copy", "--masterauth", "c")
        master = self.server(*lines)
        replicas = [self.replica(master, *lines) for _ in range(2)]
        for each in (master, *replicas):
            each.redis.connection_pool.connection_kwargs["password"] = "app"
            each.start().ready()
        master.redis.set("key", "value")
        sentinel = self.sentinel(master, "sentinel auth-user m watch", "sentinel auth-pass m w")
        sentinel.start().ready()
        until(lambda: all(votes(each) and each.redis.get("key") for each in replicas))

        with redis.Redis("127.0.0.1", master.port, username="watch", password="w") as watch:
            secret = watch.execute_command("REPLCONF", "WITNESS").decode()
        for words in ("get key", "set key other", "status", "config set max_memory 1gb"):
            ran = cli(master, *words.split(), secret=secret)
            self.assertIn("is a witness'", ran.stdout + ran.stderr, words)
        master.stop(signal.SIGTERM)
        until(lambda: sentinel.redis.sentinel_master("m")["port"] != master.port)

    def test_a_master_that_has_only_the_hash_of_the_password_gets_replicas(self):
        users = self.deployment.root / "users.acl"
        users.write_text(f"user default on #{hashlib.sha256(b'p').hexdigest()} ~* &* +@all\n")
        master = self.server("--aclfile", users)
        replicas = [self.replica(master, "--aclfile", users, "--masterauth", "p") for _ in range(2)]
        for each in (*replicas, master):
            each.redis.connection_pool.connection_kwargs["password"] = "p"
            each.start().ready()
        master.redis.set("key", "value")
        self.sentinel(master, "sentinel auth-pass m p").start()
        until(lambda: all(votes(each) and each.redis.get("key") for each in replicas))
        master.stop(signal.SIGTERM)
        until(lambda: any(each.redis.role()[0] == "master" and each.redis.set("later", "value")
                          for each in replicas))
        master.start()
        until(lambda: master.redis.get("later"))

    def test_a_master_with_only_the_password_hash_rejoins_after_its_removal(self):
        users = self.deployment.root / "users.acl"
        users.write_text(f"user default on #{hashlib.sha256(b'p').hexdigest()} ~* &* +@all\n")
        dropped, master = self.server("--aclfile", users), self.server("--aclfile", users, "--masterauth", "p")
        for each in dropped, master:
            each.redis.connection_pool.connection_kwargs["password"] = "p"
            each.start().ready()
        self.assertRegex(cli(dropped, "status", password="p").stderr, "secret")
        self.sentinel(master, "sentinel auth-pass m p",
                      f"sentinel known-replica m 127.0.0.1 {dropped.port}").start()
        until(lambda: cli(dropped, "status", password="p").returncode == 0)

    def test_the_groups_port_closes_when_the_default_user_is_restricted(self):
        server = self.server().start().ready()
        self.assertEqual(cli(server, "status").returncode, 0)
        server.redis.execute_command("ACL", "SETUSER", "default", "-@admin")
        self.assertRegex(cli(server, "status").stderr, "secret")


class StaleData(Test):
    def test_a_replica_refuses_reads_without_its_master(self):
        master = self.server().start().ready()
        replica = self.replica(master, "--replica-serve-stale-data", "no").start()
        master.redis.set("key", "value")
        until(lambda: replica.redis.get("key") == "value")
        master.stop()
        until(lambda: b"MASTERDOWN" in subprocess.run(
            ["redis-cli", "-p", str(replica.port), "get", "key"], capture_output=True).stdout)
        self.assertEqual(replica.redis.info()["role"], "slave")


class Tls(Test):
    def issue(self, *more):
        """Returns the folder of the files `key` and `crt`."""
        root = self.deployment.root
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test", "-keyout",
                        root / "key", "-out", root / "crt", *more], check=True, capture_output=True)
        return root

    def test_a_certificate_for_servers_with_restricted_versions_and_its_renewal(self):
        root = self.issue("-addext", "extendedKeyUsage=serverAuth")
        port, suite = self.deployment.free_port(), "TLS_CHACHA20_POLY1305_SHA256"
        tls = ["--tls-replication", "yes", "--tls-auth-clients", "no", "--tls-cert-file",
               root / "crt", "--tls-key-file", root / "key", "--tls-ca-cert-file", root / "crt",
               "--tls-protocols", "TLSv1.3", "--tls-ciphersuites", suite]
        self.assertEqual(self.server(*tls, "--tls-ciphers", "misspelt").start().wait(), 1)
        master = self.server("--tls-port", port, *tls).start().ready()
        self.server("--tls-port", self.deployment.free_port(), *tls,
                    "--replicaof", "127.0.0.1", port).start().ready()
        until(lambda: "group_member1" in master.redis.info("replication"))

        def cipher(protocol, version=ssl.TLSVersion.TLSv1_3):
            context = ssl.create_default_context(cafile=root / "crt")
            context.check_hostname, context.maximum_version = False, version
            context.set_alpn_protocols([protocol])
            with context.wrap_socket(socket.create_connection(("127.0.0.1", port))) as link:
                self.assertEqual(link.selected_alpn_protocol() == "h2", protocol == "h2")
                return link.cipher()[0]

        for each in ("redis", "h2"):
            self.assertEqual(cipher(each), suite)
            self.assertRaises(OSError, cipher, each, ssl.TLSVersion.TLSv1_2)
        self.issue()
        master.redis.config_set("tls-cert-file", str(root / "crt"))
        self.assertRaises(redis.ResponseError, master.redis.config_set, "tls-key-file", "none")
        self.assertEqual(cipher("redis"), suite)

        def is_renewed():
            try:
                return cipher("redis")
            except ssl.SSLCertVerificationError:
                time.sleep(0.1)
                return False

        self.issue("-days", "60")  # and nobody tells the server
        until(is_renewed)

    def test_replicaof_keeps_the_connection(self):
        root = self.issue()
        tls = ["--tls-replication", "yes", "--tls-auth-clients", "no", "--tls-cert-file",
               root / "crt", "--tls-key-file", root / "key", "--tls-ca-cert-file", root / "crt"]
        ports = [self.deployment.free_port() for _ in range(2)]
        for port in ports:
            self.server("--tls-port", port, *tls).start().ready()
        link = redis.SSLConnection(port=ports[1], ssl_cert_reqs="none")
        self.assertEqual(call(link, f"REPLICAOF 127.0.0.1 {ports[0]}"), b"OK")
        self.assertEqual(call(link, "ROLE")[0], b"slave")
        until(lambda: b"master_link_status:up" in call(link, "INFO"))

    def test_separate_certificates_for_servers_and_clients(self):
        root = self.issue("-addext", "extendedKeyUsage=clientAuth", "-subj", "/CN=client")
        own = ["--tls-client-cert-file", (root / "crt").rename(root / "client.crt"),
               "--tls-client-key-file", (root / "key").rename(root / "client.key")]
        self.issue("-addext", "extendedKeyUsage=serverAuth")
        subprocess.run(["openssl", "rehash", root], check=True)
        tls = ["--tls-replication", "yes", "--tls-cert-file", root / "crt",
               "--tls-key-file", root / "key", "--tls-ca-cert-file", root / "crt",
               "--tls-ca-cert-dir", root, *own]
        port = self.deployment.free_port()
        master = self.server("--tls-port", port, *tls).start().ready()
        replica = self.server("--tls-port", self.deployment.free_port(), *tls,
                              "--replicaof", "127.0.0.1", port).start()
        master.redis.set("key", "value")
        until(lambda: replica.redis.get("key") == "value")

    def test_a_group_moves_to_tls_one_process_at_a_time(self):
        root = self.issue()
        # For each connection, redis-py would parse all of the system's authorities.
        self.enterContext(unittest.mock.patch.dict(os.environ, SSL_CERT_FILE=os.devnull))
        master = self.server()
        servers = [master, self.replica(master), self.replica(master)]
        sentinels = [self.sentinel(master, "sentinel down-after-milliseconds m 1000") for _ in range(2)]
        for each in servers + sentinels:
            each.tls_port = self.deployment.free_port()
            each.command += ["--tls-port", str(each.tls_port), "--tls-cert-file", root / "crt",
                             "--tls-key-file", root / "key", "--tls-ca-cert-file", root / "crt"]
            each.redis = redis.Redis("127.0.0.1", each.tls_port, decode_responses=True, ssl=True,
                                     ssl_cert_reqs="none", ssl_certfile=root / "crt", ssl_keyfile=root / "key")
            each.start().ready()

        def write_where_the_sentinels_say(key):
            ports = {announced_port(each, "m") for each in sentinels}
            return len(ports) == 1 and any(ports & {each.port, each.tls_port} and each.redis.set(key, "v")
                                           for each in servers)

        def group_works(key):
            until(lambda: write_where_the_sentinels_say(key))
            until(lambda: all(votes(each) and each.redis.get(key) for each in servers))

        def restart(process, *more):
            process.stop(signal.SIGTERM)
            process.command += more
            process.start().ready()
            group_works(f"{process.port} {more}")

        def answers_plain_grpc(port):
            with socket.create_connection(("127.0.0.1", port), timeout=60) as link:
                link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
                with contextlib.suppress(ConnectionResetError):
                    return link.recv(9, socket.MSG_WAITALL)[3:4] == b"\x04"  # SETTINGS

        group_works("first")
        self.assertTrue(answers_plain_grpc(master.port))
        self.assertFalse(answers_plain_grpc(master.tls_port))
        for each in servers[::-1] + sentinels:
            restart(each, "--tls-replication", "yes")
        self.assertFalse(answers_plain_grpc(master.port))
        for each in servers + sentinels:
            restart(each, "--port", "0")
        servers.sort(key=lambda each: each.redis.role()[0] == "master")
        servers.pop().stop()
        group_works("after a failover")
        self.assertEqual([each.redis.get("first") for each in servers], ["v", "v"])
        self.assertEqual(list(root.glob("*/*.replaced-*")), [])

    def test_replication_over_tls(self):
        root = self.issue()
        ports = [self.deployment.free_port() for _ in range(2)]
        alone = self.server("--port", 0, "--tls-port", ports[0],
                            "--tls-cert-file", root / "crt", "--tls-key-file", root / "key")
        self.assertEqual(alone.start().wait(), 1)
        self.assertIn("tls-ca-cert-file is missing", self.deployment.logs())
        tls = ["--tls-replication", "yes", "--tls-cert-file", root / "crt",
               "--tls-key-file", root / "key", "--tls-ca-cert-file", root / "crt"]
        master = self.server("--tls-port", ports[0], *tls).start().ready()
        replica = self.server("--tls-port", ports[1], *tls,
                              "--replicaof", "127.0.0.1", ports[0]).start()
        master.redis.set("key", "value")
        until(lambda: replica.redis.get("key") == "value")


if __name__ == "__main__":
    main()
