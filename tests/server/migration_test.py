"""vigil-server follows real Redis servers, loads their append-only files, and replaces them."""

import contextlib
import os
import shutil
import signal
import threading

import redis
import redis.sentinel

from server_fixture import Test, cli, main, report, votes
from deployment import PASSWORD, all_found, until

# Each version refuses some of these, and rewrites many of the others.
WRITES = """set a 1 ex 9000; set a 2 ifeq 1; incrbyfloat a 0.1; setex b 9000 x; getex b px 8000000
    getset c 1; getdel c; msetex 2 m 1 n 2 nx ex 9000; msetex 1 m 3 keepttl; set brief 1 px 1
    hset h a 1 b 2 c 3; hexpire h 9000 nx fields 1 a; hincrbyfloat h a 1.5; hgetdel h fields 1 b
    hsetex h fnx ex 9000 fields 2 d 1 e 2; hgetex h persist fields 1 d; expire h 9000
    sadd s 1 2 3 4 5; spop s; spop s 2; sunionstore t s; rpush l 3 1 2 5 4 6; blpop l 1
    blmove l k left right 1; brpoplpush l k 1; lmpop 1 l right count 1; sort l store sorted
    zadd z 1 a 2.5 b 3 c 4 d; bzpopmin z 1; zmpop 1 z max; zincrby z 0.1 b; zunionstore y 2 z s
    geoadd g 13.4 52.5 berlin; geosearchstore near g fromlonlat 13 52 byradius 99 km
    pfadd p a b c; pfcount p; setbit bits 77 1; xadd x * a 1; xadd x maxlen ~ 1 limit 9 * a 2
    xadd x keepref minid ~ 0 * a 3; xgroup create x g 0; xreadgroup group g c count 2 streams x >
    xautoclaim x g d 0 0 count 1; xreadgroup group g e noack streams x >; xtrim x maxlen 2
    xadd x idmp p i * a 4; xadd x idmp p i maxlen 1 * a 5
    eval return(redis.call('incr','scripted')) 0; publish news hello; copy z z db 2; swapdb 2 3
    multi; select 1; incr other; select 0; rename k j; exec"""
LIBRARY = ("#!lua name=l\n"
           "redis.register_function{function_name='f', callback=function() end, flags={'no-writes'}}")


def write_all_forms(server):
    for command in WRITES.replace("\n", ";").split(";"):
        with contextlib.suppress(redis.ResponseError):
            server.redis.execute_command(*[word.encode() for word in command.split()])
    until(lambda: not server.redis.exists("brief"))
    raw = redis.Redis("127.0.0.1", server.port)
    raw.restore("restored", 9000000, raw.dump("z"), replace=True)


def contents(server):
    found = {}
    for database in range(4):
        r = redis.Redis("127.0.0.1", server.port, database)
        read = {b"string": lambda key: r.pfcount(key) if key == b"p" else r.get(key),
                b"hash": r.hgetall, b"set": r.smembers, b"list": lambda key: r.lrange(key, 0, -1),
                b"zset": lambda key: r.zrange(key, 0, -1, withscores=True),
                b"stream": lambda key: (r.xrange(key), r.xpending(key, "g"))}
        found |= {(database, key): (read[r.type(key)](key), r.ttl(key) > 0) for key in r.keys()}
    return found


def catch_up(replica, master):
    offset = master.redis.info()["master_repl_offset"]
    until(lambda: (info := replica.redis.info()).get("master_link_status") == "up"
          and info["slave_repl_offset"] >= offset)


class WithRedis(Test):
    REDIS = "redis-server"
    maxDiff = None

    def real(self, process):
        """Starts Redis in the place of a vigil-server."""
        process.command[0] = shutil.which(self.REDIS) or self.skipTest(f"no {self.REDIS} in PATH")
        if "--sentinel" not in process.command:
            process.command += ["--repl-diskless-sync-delay", "0", "--repl-backlog-size", "99mb"]
        return process.start().ready()

    def replace(self, process):
        process.stop(signal.SIGTERM)
        process.command[0] = self.deployment.program
        return process.start().ready()

    @staticmethod
    def migrate(sentinel, name, *more):
        """Exit status 3 is "try again": a Sentinel takes a while to see a new server."""
        return until(lambda: (ran := cli(sentinel, "migrate", "--yes", "--timeout", "1m", *more,
                                         f"127.0.0.1:{sentinel.port}", name)).returncode != 3 and ran)

    @contextlib.contextmanager
    def writing(self, write):
        """Calls write(0), write(1), ... and yields the numbers that were acknowledged."""
        acknowledged, ended = [], threading.Event()

        def run():
            number = 0
            while not ended.wait(0.002):
                with contextlib.suppress(redis.RedisError):
                    write(number)
                    acknowledged.append(number)
                number += 1

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield acknowledged
        finally:
            ended.set()
            thread.join()


class AnyVersion:
    def test_the_snapshot_and_every_form_of_write_arrive(self):
        master = self.real(self.server("--repl-diskless-sync", "yes"))
        write_all_forms(master)
        replica = self.replica(master).start()
        catch_up(replica, master)
        self.assertEqual(contents(replica), contents(master))
        master.redis.flushall()
        write_all_forms(master)
        catch_up(replica, master)
        self.assertEqual(contents(replica), contents(master))
        self.assertNotIn("cannot replay", self.deployment.logs())
        self.assertRaises(redis.ReadOnlyError, replica.redis.delete, "missing")

    def test_append_only_files_are_imported_and_come_before_the_dump(self):
        server = self.real(self.server("--appendonly", "yes", "--save", ""))
        server.redis.save()
        write_all_forms(server)
        server.redis.bgrewriteaof()
        until(lambda: not server.redis.info()["aof_rewrite_in_progress"])
        write_all_forms(server)
        expected = contents(server)
        self.assertEqual(contents(self.replace(server)), expected)
        until((server.folder / "appendonlydir.before-vigil").exists)
        other = self.server().start().ready()
        imported = cli(other, "import", max(server.folder.rglob("appendonly.aof*")))
        self.assertEqual(contents(other), expected, imported.stderr)

    def test_the_outdated_append_only_folder_cannot_be_copied_and_the_way_back_stays(self):
        server = self.real(self.server("--appendonly", "yes", "--save", ""))
        folder = server.folder / "appendonlydir"
        server.redis.set("key", "old")
        self.assertEqual(self.replace(server).redis.getset("key", "new"), "old")
        until(lambda: not folder.exists())
        server.stop(signal.SIGKILL)
        folder.with_suffix(".before-vigil").rename(folder)  # as after a crash before the rename
        self.assertEqual(server.start().ready().redis.get("key"), "new")
        until(lambda: not folder.exists())
        self.assertEqual(cli(server, "export", self.deployment.root / "dump.rdb").returncode, 0)
        server.stop(signal.SIGTERM)

        server.command[0] = shutil.which(self.REDIS)
        self.assertEqual(server.start().wait(), 1, "Redis must not start empty")
        self.assertIn("Vigil has newer data", self.deployment.logs())
        server.command[0] = self.deployment.program
        self.assertEqual(server.start().ready().redis.get("key"), "new")
        self.assertFalse(folder.exists())
        server.stop(signal.SIGTERM)
        shutil.rmtree(server.folder / f"vigil-{server.port}")
        self.assertEqual(server.start().wait(), 1, "Vigil must not start empty either")

        shutil.copy(self.deployment.root / "dump.rdb", server.folder)
        server.command[0] = shutil.which(self.REDIS)
        server.command += ["--appendonly", "no"]
        server.start().ready().redis.config_set("appendonly", "yes")
        until(lambda: not server.redis.info()["aof_rewrite_in_progress"])
        server.redis.save()
        server.command += ["--appendonly", "yes"]
        self.assertEqual(self.replace(server).redis.get("key"), "new")
        until(folder.with_suffix(".before-vigil-2").exists)

    def test_a_replica_keeps_its_append_only_folder_until_it_has_its_masters_data(self):
        master = self.real(self.server())
        master.redis.set("key", "value")
        master.redis.save()
        master.stop(signal.SIGTERM)
        replica = self.real(self.replica(master, "--appendonly", "yes"))
        replica.stop()
        replica.command[0] = self.deployment.program
        replica.start()
        until(replica.redis.info)
        replica.stop(signal.SIGTERM)
        self.assertTrue((replica.folder / "appendonlydir").exists())
        master.start()
        replica.start()
        until((replica.folder / "appendonlydir.before-vigil").exists)
        self.assertEqual(replica.redis.get("key"), "value")


class NewRedis(AnyVersion, WithRedis):
    REDIS = "new-redis-server"

    def test_migrate_compares_the_expiries_of_fields(self):
        master = self.real(self.server())
        catch_up(self.replica(master).start(), master)
        write_all_forms(master)
        master.redis.eval("redis.set_repl(redis.REPL_NONE) redis.call('hpersist', 'h', 'fields', 1, 'e')", 0)
        ran = self.migrate(self.real(self.sentinel(master)), "m")
        self.assertIn('in 1 of the keys of database 0, such as "h"', ran.stderr)


class Valkey(AnyVersion, WithRedis):
    REDIS = "new-valkey-server"


class Following(AnyVersion, WithRedis):
    def test_each_write_is_applied_once_over_kills_and_breaks(self):
        master = self.real(self.server("--repl-diskless-sync", "no"))
        replica = self.replica(master, "--min-replicas-to-write", 1, "--min-replicas-max-lag", 1)
        catch_up(replica.start(), master)
        replica.stop(signal.SIGTERM)  # so that the snapshot is on its disk
        full_syncs = master.redis.info()["sync_full"]
        there, here = (redis.Redis("127.0.0.1", each.port, 5) for each in (master, replica))
        with self.writing(lambda _: there.incr("n")) as acknowledged:
            for _ in range(3):
                replica.start().ready()
                goal = len(acknowledged) + 20
                until(lambda: int(here.get("n") or 0) > goal)
                replica.stop(signal.SIGKILL)
            catch_up(replica.start(), master)
            master.redis.client_kill_filter(_type="slave")
        there.incr("n")
        catch_up(replica, master)
        self.assertEqual(int(here.get("n")), len(acknowledged) + 1)
        self.assertEqual(master.redis.info()["sync_full"], full_syncs)

    def test_an_unsupported_key_stops_replication_until_the_next_replicaof(self):
        master = self.real(self.server("--repl-diskless-sync", "no"))
        replica = self.replica(master, "--databases", 4).start()
        catch_up(replica, master)
        master.redis.pipeline(transaction=False).incr("n").copy("n", "n", 9).incr("n").execute()
        until(lambda: "only 4 databases" in replica.redis.info()["redis_source_error"])
        self.assertRaisesRegex(redis.ResponseError, "incomplete", replica.redis.slaveof)
        self.assertEqual((replica.redis.get("n"), replica.redis.info()["slave_priority"]), ("1", 0))
        redis.Redis("127.0.0.1", master.port, 9).flushdb()
        replica.redis.slaveof("127.0.0.1", master.port)
        until(lambda: replica.redis.get("n") == "2")
        self.assertEqual(replica.redis.info()["slave_priority"], 100)

    def test_missing_data_are_logged_and_block_promotion_even_after_a_restart(self):
        master = self.real(self.server("--repl-diskless-sync", "no"))
        replica = self.replica(master, "--databases", 4).start()
        catch_up(replica, master)
        master.redis.function_load(LIBRARY)
        redis.Redis("127.0.0.1", master.port, 9).incr("n")
        until(lambda: "a full sync follows" in self.deployment.logs())
        self.assertIsNone(replica.redis.fcall_ro("f", 0))
        master.stop()
        replica.stop(signal.SIGTERM)
        replica.start()
        until(lambda: replica.redis.info().get("redis_source"))
        self.assertEqual(replica.redis.info()["slave_priority"], 0)

    def test_a_promoted_server_never_discards_its_data(self):
        master = self.real(self.server())
        replica = self.replica(master).start()
        catch_up(replica, master)
        replica.redis.slaveof()
        replica.redis.incr("n")
        self.assertRaisesRegex(redis.ResponseError, "keys of its own",
                               replica.redis.slaveof, "127.0.0.1", master.port)
        replica.stop(signal.SIGTERM)
        self.assertEqual(replica.start().ready().redis.incr("n"), 2)

    def test_a_server_with_its_own_keys_and_a_new_replicaof_refuses_writes(self):
        master, server = self.real(self.server()), self.server().start().ready()
        server.redis.incr("n")
        server.stop(signal.SIGTERM)
        server.command += ["--replicaof", "127.0.0.1", str(master.port)]
        server.start().ready()
        until(lambda: "takes no writes" in self.deployment.logs())
        self.assertRaises(redis.ReadOnlyError, server.redis.incr, "n")
        server.redis.slaveof()
        self.assertEqual(until(lambda: server.redis.incr("n")), 2)


class Switch(WithRedis):
    def test_a_difference_leaves_redis_the_master(self):
        master = self.real(self.server("--rename-command", "hmset", "hpexpireat"))
        master.redis.rpush("long", *range(600))
        replica = self.replica(master).start()
        catch_up(replica, master)
        write_all_forms(master)
        master.redis.eval("redis.set_repl(redis.REPL_NONE) redis.call('lset', 'long', 555, 0)", 0)
        other = redis.Redis("127.0.0.1", master.port, 5)
        for command in "hset", "hpexpireat":  # the same to this Redis; an expiry to Vigil
            other.execute_command(command, "expiring", 9999999999999, "fields", 1, 1)
        master.redis.function_load(LIBRARY)
        ran = self.migrate(self.real(self.sentinel(master)), "m")
        self.assertNotIn("FUNCTION LIST differs", ran.stderr)
        self.assertIn('in 1 of the keys of database 0, such as "long"', ran.stderr)
        self.assertIn('database 5, such as "expiring"', ran.stderr)
        self.assertTrue(master.redis.set("not", "paused"))

    def test_a_dry_run_tells_busy_keys_from_different_ones(self):
        master = self.real(self.server())
        catch_up(self.replica(master).start(), master)
        sentinel = self.real(self.sentinel(master))
        busy = "for i = 1, 50 do redis.call('incr', i) end"
        with self.writing(lambda _: master.redis.eval(busy, 0)):
            ran = self.migrate(sentinel, "m", "--dry-run")
            self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)
            master.redis.eval("redis.set_repl(redis.REPL_NONE) redis.call('set', 'lost', 1)", 0)
            ran = self.migrate(sentinel, "m", "--dry-run")
        self.assertEqual(ran.returncode, 1)
        self.assertIn('The key "lost" of database 0 differs', ran.stdout)

    def test_our_sentinel_reports_redis_and_adopts_what_its_sentinel_promotes(self):
        master = self.real(self.server())
        replica = self.replica(master).start()
        catch_up(replica, master)
        theirs, ours = self.real(self.sentinel(master)), self.sentinel(master).start().ready()

        def reports(server):
            seen = ours.redis.sentinel_master("m")
            return (seen["port"], seen["flags"]) == (server.port, "master") and seen

        until(lambda: (seen := reports(master)) and seen["num-slaves"] == 1)
        until(lambda: theirs.redis.execute_command("SENTINEL", "FAILOVER", "m"))
        until(lambda: reports(replica))
        self.assertTrue(replica.redis.set("promoted", 1))

    def test_a_deployment_is_replaced_host_by_host_and_no_write_is_lost(self):
        os.environ |= {"REDISCLI_AUTH": PASSWORD, "SENTINEL_AUTH": PASSWORD}
        servers, sentinels = self.deployment.add_hosts()
        for process in servers + sentinels:
            self.real(process)
        old, *replicas = servers
        client = redis.sentinel.Sentinel(
            [("127.0.0.1", each.port) for each in sentinels], password=PASSWORD,
            sentinel_kwargs={"password": PASSWORD}).master_for("s6l")

        def writes_go_on():
            goal = len(acknowledged) + 10
            until(lambda: len(acknowledged) > goal)

        with self.writing(lambda number: client.sadd("numbers", number)) as acknowledged:
            writes_go_on()
            self.assertIn("is no vigil-server", self.migrate(sentinels[0], "s6l").stderr)
            for replica in replicas:
                catch_up(self.replace(replica), old)
                # An operator is slower than that, and the next replica then finds a group with data.
                until(lambda: replica.redis.info()["keys_history"] != "empty")
            ran = self.migrate(sentinels[0], "s6l")
            self.assertEqual((ran.returncode, ran.stderr), (0, ""))
            report(ran.stdout.splitlines()[-1])  # the pause, which depends on the machine's load
            writes_go_on()
            new, = (each for each in replicas if f"{each.port} is the master" in ran.stdout)
            until(lambda: all(each.redis.sentinel_master("s6l")["port"] == new.port
                              for each in sentinels) and new.redis.info()["connected_slaves"])
            for process in [*sentinels, old]:
                self.replace(process)
                writes_go_on()
            until(lambda: all(map(votes, servers)) and all_found(sentinels[0], "s6l", 2, 3))
            new.stop(signal.SIGTERM)
            writes_go_on()
        self.assertEqual(set(acknowledged) - set(map(int, client.smembers("numbers"))), set())


if __name__ == "__main__":
    main()
