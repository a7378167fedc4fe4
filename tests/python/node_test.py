"""vigil.Node, as Python programs use it.

    node_test.py LIBRARY
"""

import array
import datetime
import inspect
import os
import pathlib
import re
import socket
import subprocess
import sys
import unittest

import redis

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]
vigil = programs.import_vigil()

# Evaluates each line of its input, and prints the result.
MEMBER = """
import sys, vigil
node = vigil.Node(group="shop", node_id=sys.argv[1], members=sys.argv[2], data_dir=sys.argv[1],
                  default_ack="quorum")
node.wait_until_ready()
redis = node.redis(decode_responses=True)
for line in sys.stdin:
    try:
        print(eval(line), flush=True)
    except Exception:
        print("failed", flush=True)
"""


class Python(programs.ProgramTest):
    def test_the_package_passes_mypy_and_pyflakes(self):
        for check in ["mypy", "--cache-dir=/dev/null"], ["pyflakes", ".", "build-wheel"]:
            subprocess.run([sys.executable, "-m", *check], cwd=ROOT / "vigil/python", check=True)

    def test_each_option_is_a_keyword_argument(self):
        names = re.findall(r'OptionRow\("(?:\w+\.)?(\w+)"', (ROOT / "vigil/internal/option_table.h").read_text())
        self.assertEqual(set(names) - set(inspect.signature(vigil.Node).parameters),
                         {"default_timeout", "max_object_memory"})
        vigil.Node(close_timeout=1.5, max_key_bytes=100).close()
        self.assertRaises(ValueError, vigil.Node, secret=None)

    def test_redis_py_reaches_a_directory_with_a_long_path(self):
        with vigil.Node(data_dir=self.directory / ("d" * 200)) as node:
            self.assertTrue(node.redis().ping())

    def test_a_backup_of_a_running_node_can_be_restored(self):
        for shared in False, True:
            data, backup, restored = (self.directory / f"{name}-{shared}" for name in ("data", "backup", "restored"))
            with vigil.Node(data_dir=data, shared=shared) as node:
                node.set("k", "before")
                node.backup(os.path.relpath(backup))
                node.set("k", "after")
                self.assertRaisesRegex(vigil.FailedPreconditionError, "not empty", node.backup, backup)
            self.assertRaises(vigil.FailedPreconditionError, vigil.Node.restore, self.directory / "none", restored)
            vigil.Node.restore(backup, restored)
            with vigil.Node(data_dir=restored, shared=shared) as node:
                self.assertEqual(node.get("k"), b"before")
        with vigil.Node(peers=[]) as node:
            self.assertRaisesRegex(vigil.FailedPreconditionError, "no data_dir", node.backup, self.directory / "cache")

    def test_calls_and_redis_py_share_the_data(self):
        with vigil.Node() as node:
            client = node.redis()
            node.set("key", b"\0\xff", ttl=100)
            self.assertEqual((client.get("key"), 90 < client.ttl("key") <= 100), (b"\0\xff", True))
            self.assertEqual(client.pipeline().set("key", "new").rpush("jobs", 1).execute(), [True, 1])
            self.assertEqual((node.get("key"), node.delete("key"), node.get("key")), (b"new", True, None))
            self.assertEqual(client.blpop("jobs"), (b"jobs", b"1"))
            listener = client.pubsub()
            listener.subscribe("news")
            listener.get_message(timeout=60)
            client.publish("news", "hello")
            self.assertEqual(listener.get_message(timeout=60)["data"], b"hello")
        with self.assertRaisesRegex(vigil.Error, "closed"):
            node.get("key")
        with self.assertRaises(redis.ConnectionError):
            client.ping()

    def test_the_page_runs(self):
        [code, *_] = re.findall(r"```python\n(.*?)```", (ROOT / "docs/python.md").read_text(), re.S)
        self.assertEqual(self.run_python(code), "b'hello'\n{b'tea': b'1'}\n")

    def test_three_processes_keep_every_quorum_write_when_the_master_is_killed(self):
        members = ",".join(map("=".join, zip("abc", programs.free_addresses(3))))
        group = [self.start(sys.executable, "-B", "-c", MEMBER, name, members) for name in "abc"]

        def ask(member, line):
            print(line, file=member.stdin)
            return member.stdout.readline().strip()

        [master] = [each for each in group if ask(each, "redis.role()[0]") == "master"]
        one, two = (each for each in group if each is not master)
        written = []
        while len(written) < 200:
            key = len(written), os.urandom(4).hex()
            call = "node.set" if len(written) % 2 else "redis.set"
            if ask(one if len(written) > 100 else master, f"{call}('{key[1]}', '{key[0]}')") != "failed":
                written.append(key)
            if len(written) > 100:
                master.kill()
        self.assertEqual(ask(two, "redis.set('last', 'write')"), "True")  # so it has the others
        for member in one, two:
            ask(member, "(news := redis.pubsub()).subscribe(sys.argv[1]), news.get_message(timeout=60)")
            self.assertEqual(ask(member, "redis.publish(sys.argv[1], 'hello')"), "1")
            for value, key in written:
                self.assertEqual(ask(member, f"node.get('{key}')"), f"b'{value}'")
        for value in range(20):
            receipt = ask(one, f"node.set('login', '{value}', ack='memory')")
            self.assertEqual(ask(two, f"node.get('login', freshness='{receipt}')"), f"b'{value}'")

    def test_arguments_are_any_buffer_and_any_time(self):
        with vigil.Node() as node:
            node.set(bytearray(b"key"), array.array("H", [0x6161]), ttl=datetime.timedelta(minutes=2), database=1)
            self.assertEqual((node.get(memoryview(b"key"), database=1), node.get("key", 7)), (b"aa", 7))
            self.assertTrue(110 < node.redis(db=1).ttl("key") <= 120)
            self.assertRaises(TypeError, node.set, "key", 7)
            self.assertRaisesRegex(vigil.Error, "ack is 'all'", node.set, "key", "v", ack="all")
            self.assertIn("\nvigil_keys 1\n", node.metrics())
        self.assertRegex(vigil.__version__, r"^\d+\.\d+\.\d+$")

    def test_a_time_that_is_nan_is_refused(self):
        nan = float("nan")
        with vigil.Node() as node:
            for number, call in enumerate([
                    lambda: node.set("key", "v", ttl=nan), lambda: node.set("key", "v", ttl="nan"),
                    lambda: node.get("key", timeout=nan), lambda: node.get("key", freshness=nan),
                    lambda: node.wait_until_ready(nan), lambda: vigil.Node(down_after=nan),
                    lambda: vigil.Lock(node, "l", wait=nan).acquire(), lambda: vigil.Queue(node, "q").push("j", delay=nan),
                    lambda: vigil.Cache(node, "c", ttl=nan), lambda: vigil.Cache(node, "c", max_staleness=nan),
                    lambda: vigil.Cache(node, "c", jitter=nan).get("key", lambda: b"v")]):
                with self.subTest(number):
                    self.assertRaises(vigil.InvalidArgumentError, call)
            for command in ["BLPOP l nan", "EXPIRE key nan", "CACHE.GET c key JITTER nan", "LOCK.ACQUIRE l WAIT nan"]:
                self.assertRaises(redis.ResponseError, node.redis().execute_command, *command.split())

    def test_the_log_goes_to_logging(self):
        with self.assertLogs("vigil", "INFO") as log:
            vigil.Node(data_dir=self.directory / "data").close()
        self.assertIn("data loaded", "".join(log.output))

    def test_the_descriptor_of_the_log_outlasts_the_interpreter(self):
        self.assertEqual(self.run_python("""
import gc
descriptor = vigil.Node()._log.descriptor
vigil._node._before_exit(), vigil._node._open_nodes.clear(), gc.collect()
print(os.get_blocking(descriptor))
"""), "False\n")

    def test_a_write_that_waits_lets_other_greenlets_run(self):
        members = dict(zip("abc", programs.free_addresses(3)))
        self.run_python(f"""
import gevent.monkey; gevent.monkey.patch_all()
node = vigil.Node(group="shop", node_id="a", members={members})
write = gevent.spawn(node.set, "k", "v", timeout=60)
gevent.get_hub().exception_stream = None
gevent.sleep(0.1)
assert not write.ready()
node.close()
write.join()
assert write.exception.code == 1, write.exception
""")

    def test_a_child_of_multiprocessing_closes_its_node(self):
        self.assertEqual(self.run_python("""
import multiprocessing
def write():
    node = vigil.Node(data_dir=b"data")
    for i in range(100):
        node.set("k", str(i))
child = multiprocessing.get_context("fork").Process(target=write)
child.start(), child.join()
print(vigil.Node(data_dir="data").get("k"))
"""), "b'99'\n")

    def test_a_wrong_option_is_named_and_a_signal_ends_a_wait(self):
        self.assertRaisesRegex(vigil.InvalidArgumentError, "option max_memory", vigil.Node, secret=["a", "b"], max_memory="x")
        members = dict(zip("abc", programs.free_addresses(3)))
        self.run_python(f"""
import signal
node = vigil.Node(group="shop", node_id="a", members={members})
signal.signal(signal.SIGALRM, lambda *_: sys.exit())
signal.setitimer(signal.ITIMER_REAL, 0.3)
node.wait_until_ready(3600)
""")

    def test_the_interpreters_exit_closes_a_node_that_threads_still_use(self):
        self.run_python("""
node = vigil.Node(data_dir="data")
def repeat(call):
    while True:
        call()
client = node.redis()
for call in lambda: node.get("k"), lambda: client.eval("return 1", 0), lambda: client.blpop("jobs"):
    threading.Thread(target=repeat, args=[call], daemon=True).start()
node.set("k", "v")
""")
        self.assertEqual(self.run_python("print(vigil.Node(data_dir='data').get('k'))"), "b'v'\n")


class SeveralProcesses(programs.ProgramTest):
    def test_the_socket_is_private_and_outlasts_garbage(self):
        with vigil.Node(data_dir=self.directory / "a b") as node, socket.socket(socket.AF_UNIX) as stranger:
            path = self.directory / "a b/redis.sock"
            self.assertEqual(path.stat().st_mode & 0o777, 0o600)
            stranger.connect(str(path))
            stranger.sendall(b"VIGIL.CALL x\r\nVIGIL.CALL set k v ttl\r\nVIGIL.ATTACH \xff\r\n*9\r\n\xff\r\n")
            self.assertIn(b"Protocol error", stranger.makefile("rb").read())
            client = redis.Redis.from_url(node.url)
            self.assertEqual(client.dbsize(), 0)
            client.execute_command("ACL SETUSER default resetkeys %R~k")
            self.assertEqual([client.execute_command("VIGIL.CALL", verb, "k", "")[0] for verb in ("get", "set", "delete")],
                             [5, 7, 7])

    def test_a_directory_of_something_else_is_left_as_it_was(self):
        for name in "notes", "redis.sock":
            (self.directory / name).touch()
            self.assertRaisesRegex(vigil.Error, name, vigil.Node, data_dir=self.directory)
        self.assertCountEqual(os.listdir(self.directory), ["notes", "redis.sock"])

    def test_a_forked_child_can_use_only_a_shared_node(self):
        self.assertEqual(self.run_python("""
node, private = vigil.Node(data_dir="data", shared=True), vigil.Node(data_dir="own")
client = node.redis()
client.set("k", "parent")
if os.fork() == 0:
    print(node.get("k"), client.append("k", "+child"))
    try:
        private.get("k")
    except vigil.Error as error:
        print(error.code)
    node.close(), private.close()
    sys.exit()
print(os.wait()[1], client.get("k"), private.get("k"))
"""), "b'parent' 12\n9\n0 b'parent+child' None\n")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
