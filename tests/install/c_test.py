"""libvigil-c, as C and Python programs use it.

    c_test.py LIBRARY
"""

import os
import pathlib
import re
import subprocess
import sys
import unittest

import programs

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIBRARY = pathlib.Path(sys.argv[1])
os.environ.update(VIGIL_LIBRARY=str(LIBRARY), PYTHONPATH=str(ROOT / "vigil/python"))
sys.path.append(str(ROOT / "vigil/python"))

import redis  # pylint: disable=wrong-import-position
import vigil  # pylint: disable=wrong-import-position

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


class C(programs.ProgramTest):
    def test_the_example_is_c99_and_runs(self):
        hello = self.directory / "hello"
        subprocess.run(["cc", "-std=c99", "-pedantic", "-Wall", "-Wextra", "-Werror", "-I", ROOT,
                        ROOT / "examples/hello.c", LIBRARY, f"-Wl,-rpath,{LIBRARY.parent}",
                        "-o", hello], check=True)
        self.assertEqual(self.finish(self.start(hello)), "hello, world\n")

    def test_the_library_exports_the_header_and_nothing_else(self):
        declared = re.findall(r"^\S.* (vigil_\w+)\(", (ROOT / "vigil/c.h").read_text(), re.M)
        symbols = subprocess.check_output(
            ["nm", "--dynamic", "--defined-only", "--demangle", "--just-symbols", LIBRARY], text=True)
        # The exception: engine/rocksdb/files/timer_at_exit.cc.
        self.assertCountEqual(set(symbols.splitlines()) - {"rocksdb::Timer::~Timer()"}, declared)


class Python(programs.ProgramTest):
    def run_python(self, code):
        return self.finish(self.start(sys.executable, "-B", "-c", "import os, sys, threading, vigil\n" + code))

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
        [code, *_] = re.findall(r"```python\n(.*?)```", (ROOT / "docs/c-and-python.md").read_text(), re.S)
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

    def test_a_forked_child_gets_errors_and_leaves_the_node_to_its_parent(self):
        self.assertEqual(self.run_python("""
node = vigil.Node(data_dir="data")
if os.fork() == 0:
    for call in lambda: node.get("k"), lambda: node.set("k", "child"), node.connect:
        try:
            call()
        except vigil.Error as error:
            print(error.code)
    node.close()
    sys.exit()
print(os.wait()[1], node.redis().set("k", "parent"), node.get("k"))
"""), "9\n9\n9\n0 True b'parent'\n")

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
        self.assertRaisesRegex(vigil.Error, "option max_memroy", vigil.Node, secret=["a", "b"], max_memroy=1)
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


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
