"""RDB files between the real Redis, vigil-server and vigil-cli.

    rdb_files_test.py VIGIL-SERVER [Class[.test] ...]
"""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import redis

from server_fixture import Test, cli, main
from deployment import redis_cli, until

FILES = pathlib.Path(__file__).parents[1] / "vigil/redis/testdata"
sys.path.insert(0, str(FILES))
from make_rdb import fill


def contents(server):
    """Of the databases 0 and 1, without what depends on the clock or on the version."""
    def stream(client, key):
        return client.xrange(key), client.xinfo_stream(key)["last-generated-id"], [
            (group["name"], group["last-delivered-id"], group["consumers"],
             [(each["message_id"], each["consumer"], each["times_delivered"])
              for each in client.xpending_range(key, group["name"], "-", "+", 100)])
            for group in client.xinfo_groups(key)]

    read = {b"string": redis.Redis.get, b"hash": redis.Redis.hgetall, b"set": redis.Redis.smembers,
            b"list": lambda client, key: client.lrange(key, 0, -1), b"stream": stream,
            b"zset": lambda client, key: client.zrange(key, 0, -1, withscores=True)}
    return [{key: (read[client.type(key)](client, key), client.execute_command("pexpiretime", key))
             for key in client.keys()}
            for client in (redis.Redis("127.0.0.1", server.port, db) for db in (0, 1))]


def give(server, file=FILES / "redis-7.0.rdb"):
    shutil.copy(file, server.folder / "dump.rdb")
    return server


class RdbTest(Test):
    def real(self):
        server = self.server("--save", "")
        server.command[0] = "redis-server"
        return server

    def loaded_by_redis(self, file):
        return give(self.real(), file).start().ready()


class In(RdbTest):
    def test_the_file_of_each_version_has_the_same_data(self):
        server, real = self.server().start(), self.real().start().ready()
        fill(real.redis)
        for file in FILES.glob("*.rdb"):
            server.ready().redis.flushall()
            self.assertIn("imported: ", cli(server, "import", file, "--skip-unsupported").stdout)
            self.assertEqual(contents(server), contents(real), file)
        checked = cli(server, "import", FILES / "redis-8.8.rdb", "--dry-run")
        self.assertEqual(checked.returncode, 6)
        self.assertIn('unsupported: key "array" in database 2', checked.stdout)

    def test_a_server_loads_a_file_once_and_its_own_only_without_data(self):
        server = give(self.server("--appendonly", "yes")).start().ready()
        self.assertEqual(server.redis.incr("string0"), 1)
        server.stop()
        self.assertEqual(server.start().ready().redis.incr("string0"), 2)
        self.assertEqual((server.folder / "dump.rdb").read_bytes(),
                         (FILES / "redis-7.0.rdb").read_bytes())
        server.redis.save()
        server.redis.incr("string0")
        server.stop()
        self.assertEqual(server.start().ready().redis.get("string0"), "3")
        restored = give(self.server(), server.folder / "dump.rdb").start().ready()
        self.assertEqual(restored.redis.get("string0"), "2")
        server.stop()
        self.assertEqual(give(server, FILES / "redis-7.2.rdb").start().wait(), 1)
        self.assertIn("dump.rdb has been replaced since", self.deployment.logs())

    def test_a_backup_that_is_put_back_is_restored_but_not_into_a_group(self):
        server = self.server("--save", "9000 1").start().ready()
        server.redis.set("key", "old")
        server.redis.save()
        backup = shutil.copy(server.folder / "dump.rdb", server.folder / "backup")
        server.redis.set("key", "new")
        server.stop(signal.SIGTERM)
        self.assertEqual(give(server, backup).start().ready().redis.get("key"), "old")
        self.assertEqual(len(list(server.folder.glob("vigil-*.replaced-*/data"))), 1)
        server.redis.execute_command("CLIENT", "ACK", "DISK")
        server.redis.set("key", "newer")
        server.stop()
        self.assertEqual(server.start().ready().redis.get("key"), "newer")  # only once
        server.stop()
        self.assertEqual(give(server, backup).start().ready().redis.get("key"), "old")  # the same
        server.redis.execute_command("CLIENT", "ACK", "DISK")
        server.redis.set("key", "newest")
        server.stop()
        for file in server.folder.iterdir():  # as in a copy of the whole dir
            file.touch()
        self.assertEqual(server.start().ready().redis.get("key"), "newest")

        replica = self.replica(server).start()
        until(lambda: replica.redis.get("key") and server.redis.info().get("group_member1"))
        for each in server, replica:
            each.stop(signal.SIGTERM)
            self.assertEqual(give(each, backup).start().wait(), 1)
        self.assertEqual(self.deployment.logs().count("stop all servers of the group"), 2)

    def test_servers_in_one_dir_take_no_save_of_the_other_for_a_backup(self):
        one = self.server().start().ready()
        one.redis.set("key", "value")
        for more in [], ["--save", ""]:
            port = self.deployment.free_port()
            other = self.deployment.add(["--port", port, *more], port, one.folder).start().ready()
            other.redis.save()
            one.redis.shutdown(nosave=True)
            one.wait()
            self.assertEqual(one.start().ready().redis.get("key"), "value")

    def test_a_file_that_was_loaded_is_no_backup_under_another_name_or_without_the_list(self):
        server = give(self.server()).start().ready()
        server.redis.set("string1", "new")
        server.redis.shutdown(nosave=True)
        server.wait()
        port = server.port
        (server.folder / "dump.rdb").rename(server.folder / "x.rdb")
        renamed = self.deployment.add(["--port", port, "--dbfilename", "x.rdb"], port, server.folder)
        self.assertEqual(renamed.start().ready().redis.get("string1"), "new")
        renamed.redis.shutdown(nosave=True)
        renamed.wait()
        (server.folder / f"seen-by-vigil-{port}").unlink()
        self.assertEqual(renamed.start().wait(), 1)

    def test_a_server_that_stores_nothing_loads_the_file_at_each_start(self):
        server = give(self.server("--save", "", "--maxmemory", "1", "--min-replicas-to-write", "1"))
        self.assertEqual(server.start().ready().redis.get("string1"), "12")
        limits = {"maxmemory": "1", "min-replicas-to-write": "1"}
        self.assertEqual(server.redis.config_get(*limits), limits)
        server.redis.config_set("maxmemory", 0, "min-replicas-to-write", 0)
        server.redis.incr("string1")
        server.redis.save()
        server.redis.incr("string1")
        server.stop(signal.SIGTERM)
        self.assertEqual(server.start().ready().redis.get("string1"), "13")

    def test_nothing_is_left_of_a_load_that_failed_or_was_killed(self):
        server = give(self.server())
        os.truncate(server.folder / "dump.rdb", 1000)
        self.assertEqual(server.start().wait(), 1)
        self.assertIn("damaged at offset", self.deployment.logs())
        count = 30_000
        (server.folder / "dump.rdb").write_bytes(
            b"REDIS0009" + b"".join(b"\0\5%05d\1v" % i for i in range(count)) + b"\xff" + bytes(8))
        server.start()
        until(lambda: self.deployment.logs().count("Checking and loading") == 2)
        server.stop()
        self.assertEqual(server.start().ready().redis.dbsize(), count)

    def test_no_key_is_evicted_silently(self):
        server = self.server("--maxmemory", "1mb", "--maxmemory-policy", "allkeys-lru")
        keys = b"".join(b"\0\3%03d\x60\0" % i + bytes(0x2000) for i in range(300))
        (server.folder / "dump.rdb").write_bytes(b"REDIS0009" + keys + b"\xff" + bytes(8))
        server.start().ready()
        self.assertIn("more than maxmemory", self.deployment.logs())
        until(lambda: server.redis.dbsize() < 150)
        self.assertIn("has evicted", cli(server, "import", server.folder / "dump.rdb").stderr)

    def test_a_group_gets_the_file_of_its_master_and_not_those_of_replicas(self):
        servers, _ = self.deployment.add_hosts()
        for server in servers[1:]:
            (server.folder / "data/dump.rdb").write_text("never read")
        shutil.copy(FILES / "redis-7.0.rdb", servers[0].folder / "data/dump.rdb")
        for server in servers:
            server.start()
        for server in servers:
            self.assertEqual(until(lambda: [server.redis.get("string1")]), ["12"])


class Out(RdbTest):
    def test_redis_loads_what_each_way_writes(self):
        server = self.server().start().ready()
        fill(server.redis)
        server.redis.set("large", os.urandom(1 << 20))
        files = [server.folder / name for name in ("dump.rdb", "synced", "exported")]
        old = server.folder / "old"
        print(cli(server, "export", old, "--for", "redis-6.2", "--via-backup", server.folder / "b"))
        self.assertEqual(contents(self.loaded_by_redis(old)), contents(server))
        server.redis.delete("wide_stream")  # which by default is written for Redis 8.8
        server.redis.function_load("#!lua name=l\nredis.register_function('f', function() return 7 end)")
        server.redis.save()
        subprocess.run(["redis-cli", "-p", str(server.port), "--rdb", files[1]], check=True)
        print(cli(server, "export", files[2]))
        for file in files:
            real = self.loaded_by_redis(file)
            self.assertEqual(contents(real), contents(server), file)
            self.assertEqual(real.redis.fcall("f", 0), 7)
        self.assertRaisesRegex(redis.ResponseError, "not supported", server.redis.execute_command, "sync")

    def test_bgsave_has_the_data_of_one_moment_before_its_reply(self):
        server = self.server().start().ready()
        keys = [f"key{i}" for i in range(2000)]
        with server.redis.pipeline(transaction=False) as pipeline:
            pipeline.mset(dict.fromkeys(keys, "before")).bgsave()
            pipeline.mset(dict.fromkeys(keys, "after")).flushall().execute()
        until(lambda: redis_cli(server.port, "lastsave") != "0\n")
        real = self.loaded_by_redis(server.folder / "dump.rdb")
        self.assertEqual(set(real.redis.mget(keys)), {"before"})

    def test_save_points_add_up_and_keep_the_file_fresh(self):
        server = self.server("--save", "1 1", "--save", "9000 5").start().ready()
        self.assertEqual(server.redis.config_get("save"), {"save": "1 1 9000 5"})
        self.assertRaises(redis.ResponseError, server.redis.config_set, "save", "1")
        file = server.folder / "dump.rdb"
        server.redis.set("key", "first")
        until(lambda: file.exists() and b"first" in file.read_bytes())
        other = give(self.server(), file).start().ready()
        self.assertEqual(other.redis.config_get("save"), {"save": "3600 1 300 100 60 10000"})
        other.redis.config_set("save", "1 1")
        other.redis.set("key", "second")
        until(lambda: b"second" in (other.folder / "dump.rdb").read_bytes())

    def test_a_shutdown_saves_when_redis_would_and_otherwise_warns(self):
        server = self.server("--appendonly", "yes")
        command, file = server.command, server.folder / "dump.rdb"
        warnings = 0
        for turn, (options, end, saves) in enumerate([
                (["--save", ""], "save", True),
                (["--save", ""], signal.SIGTERM, False),
                (["--save", "", "--shutdown-on-sigint", "save"], signal.SIGINT, True),
                (["--save", "9000 1"], "", True),
                (["--save", "9000 1"], "nosave", False),
                (["--save", "9000 1"], signal.SIGTERM, True)]):
            server.command = command + options
            server.start().ready().redis.set("key", value := b"turn %d" % turn)
            if isinstance(end, str):
                redis_cli(server.port, f"shutdown {end}")
            else:
                server.stop(end)
            self.assertEqual(value in file.read_bytes(), saves, turn)
            if isinstance(end, str):
                self.assertEqual(server.wait(), 0)
            warnings += not saves
            self.assertEqual(self.deployment.logs().count("is not up to date"), warnings)

    def test_the_alarm_ends_a_save_that_hangs(self):
        server = self.server().start().ready()
        os.mkfifo(server.folder / f"temp-{server.child.pid}.rdb")
        server.redis.bgsave()
        for file in pathlib.Path("/proc").glob("[0-9]*/status"):
            with contextlib.suppress(OSError):  # it has ended
                if f"PPid:\t{server.child.pid}\n".encode() in file.read_bytes():
                    os.kill(int(file.parent.name), signal.SIGALRM)
        until(lambda: server.redis.info()["rdb_last_bgsave_status"] == "err")

    def test_nothing_reports_a_file_that_was_not_written(self):
        server = self.server().start().ready()
        (server.folder / "dump.rdb").mkdir()
        server.redis.set("key", "value")
        for command in "save", "bgrewriteaof":
            self.assertRegex(redis_cli(server.port, command), "^ERR ")
        self.assertRegex(redis_cli(server.port, "shutdown save"), "^ERR ")
        server.redis.set("not", "paused")
        info = server.redis.info("persistence")
        self.assertEqual((info["rdb_last_save_time"], info["rdb_last_bgsave_status"]), (0, "err"))
        self.assertGreater(info["rdb_changes_since_last_save"], 0)
        self.assertEqual(list(server.folder.glob("temp*")), [])


if __name__ == "__main__":
    main()
