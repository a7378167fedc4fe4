"""The life of vigil-host, in real processes.

    host_test.py LIBRARY
"""

import os
import pathlib
import socket
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs
from programs import hosts_in, kill_hosts_in, until

vigil = programs.import_vigil()


class Host(programs.ProgramTest):
    def open(self, **options):
        return self.enterContext(vigil.Node(data_dir=self.directory / "data", shared=True, **options))

    def log(self):
        return (self.directory / "data/host-log.txt").read_text()

    def test_twenty_processes_that_open_at_once_start_one_host(self):
        self.assertEqual(self.run_python("""
waiting, go = os.pipe()
for _ in range(20):
    if os.fork() == 0:
        os.read(waiting, 1)
        vigil.Node(data_dir="data", shared=True).set(str(os.getpid()), "")
        os._exit(0)
os.write(go, bytes(20))
print({os.wait()[1] for _ in range(20)})
"""), "{0}\n")
        self.assertEqual((self.open().redis().dbsize(), self.log().count(" starts")), (20, 1))

    def test_it_inherits_nothing_and_shows_no_secret(self):
        with open(self.directory / "file", "w", encoding="ascii") as file:
            os.set_inheritable(file.fileno(), True)
            self.open(group="g", node_id="a", members={"a": programs.free_addresses(1)[0]}, secret="hidden" * 4)
        process = pathlib.Path(f"/proc/{programs.pause_host_in(self.directory)}")
        self.assertNotIn(file.name, map(os.readlink, process.glob("fd/*")))
        self.assertNotEqual(os.getsid(int(process.name)), os.getsid(0))
        self.assertEqual(os.readlink(process / "cwd"), "/")
        self.assertNotIn("hidden", (process / "cmdline").read_text() + self.log())

    def test_it_closes_when_it_is_idle_or_is_asked_to(self):
        with self.open(idle_timeout=0.2) as node:
            node.set("idle", "v")
        until(lambda: not hosts_in(self.directory))
        with self.open(idle_timeout="inf") as node:
            node.set("asked", "v")
        vigil.stop_host(self.directory / "data")
        with vigil.Node(data_dir=self.directory / "data") as node:
            self.assertEqual((node.get("idle"), node.get("asked")), (b"v", b"v"))

    def test_an_idle_process_starts_a_replacement_host(self):
        node = self.open()
        client = node.redis()
        node.set("k", "v", ack="disk"), client.ping()
        kill_hosts_in(self.directory)
        until(lambda: self.log().count(" starts") == 2)
        self.assertEqual(client.get("k"), b"v")

    def test_a_forked_child_starts_a_new_host_after_its_parent_has_ended(self):
        parent = self.start_python("""
node = vigil.Node(data_dir="data", shared=True)
node.set("k", "v", ack="disk")
if os.fork() == 0:
    sys.stdin.read()
    print(node.get("k", timeout=60))
""")
        parent.wait()
        kill_hosts_in(self.directory)
        self.assertEqual(self.finish(parent), "b'v'\n")

    def test_it_follows_the_options_of_its_processes_unless_keys_would_be_lost(self):
        def diskless(**options):
            return self.enterContext(vigil.Node(socket_dir=self.directory / "socket", shared=True, **options))

        with self.open() as old, diskless() as old_diskless:
            old.set("k", "v"), old_diskless.set("k", "v")
            new, new_diskless = self.open(max_memory="64mb"), diskless(max_memory="64mb")
            self.assertEqual(new.get("k"), b"v")
        until(lambda: self.log().count(" starts") == 2)
        self.assertEqual((new.get("k", timeout=60), new.redis().info()["maxmemory"]), (b"v", 64 << 20))
        until(lambda: "only in memory" in (self.directory / "socket/host-log.txt").read_text())
        self.assertEqual(new_diskless.get("k"), b"v")

    def test_a_stronger_default_ack_applies_at_once(self):
        members = dict(zip("ab", programs.free_addresses(2)))
        old = self.open(group="g", node_id="a", members=members, down_after=10, default_ack="memory")
        self.enterContext(vigil.Node(group="g", node_id="b", members=members, priority=0, data_dir=self.directory / "b", shared=True))
        old.wait_until_ready(200), old.set("k", "v", ack="quorum", timeout=60)
        new = self.open(group="g", node_id="a", members=members, down_after=10, default_ack="quorum")
        programs.pause_host_in(self.directory / "b")
        self.assertRaises(vigil.OutcomeUnknownError, new.set, "k", "v", timeout=0.05)
        self.assertEqual(new.redis().execute_command("CLIENT", "ACK"), b"quorum")

    @unittest.skipUnless(os.getuid() == 0, "only root can act as another user")
    def test_nothing_is_sent_to_the_socket_of_another_user(self):
        stranger = self.start_python("""
import socket
(listener := socket.socket(socket.AF_UNIX)).bind("redis.sock")
os.setuid(65534), listener.listen(), print(flush=True)
print(listener.accept()[0].recv(1000))
""")
        stranger.stdout.readline()
        self.assertRaisesRegex(vigil.PermissionDeniedError, "65534 listens", vigil.Node, socket_dir=self.directory, shared=True)
        self.assertEqual(self.finish(stranger), "b''\n")

    def test_an_opener_gets_the_reason_why_it_cannot_start(self):
        with socket.create_server(("127.0.0.1", 0)) as taken, self.assertRaisesRegex(vigil.Error, "is taken"):
            self.open(group="g", node_id="a", members={"a": "%s:%d" % taken.getsockname()})

    def test_a_foreground_host_replaces_the_running_host(self):
        node = self.open()
        node.set("k", "v")
        (self.directory / "options").write_text("data_dir data\r\n", encoding="utf-8-sig")  # as Windows saves it
        host = self.start(sys.executable, "-m", "vigil", "run", "options")
        until(lambda: not hosts_in(self.directory))
        self.assertEqual((node.get("k", timeout=60), node.redis().info()["process_id"]), (b"v", host.pid))
        node.close()
        host.terminate()
        self.finish(host)

    def test_a_node_that_stores_nothing_can_be_shared(self):
        self.assertRaisesRegex(vigil.InvalidArgumentError, "socket_dir", vigil.Node, shared=True)
        with vigil.Node(socket_dir=self.directory, shared=True) as node:
            self.run_python("vigil.Node(socket_dir='.', shared=True).set('k', 'v')")
            self.assertEqual(node.get("k"), b"v")
            self.assertCountEqual(os.listdir(self.directory), ["OWNER", "host-log.txt", "redis.sock"])

    @unittest.skipUnless(os.getuid() == 0, "only root can give a directory away")
    def test_root_adds_no_file_to_the_directory_of_another_user(self):
        os.chown(self.directory, 65534, 65534)
        for shared in False, True:
            self.assertRaisesRegex(vigil.PermissionDeniedError, "65534", vigil.Node, data_dir=self.directory, shared=shared)
        self.assertEqual(os.listdir(self.directory), [])

    def test_a_directory_that_everybody_may_write_or_that_has_a_link_is_refused(self):
        self.directory.chmod(0o777)
        self.assertRaisesRegex(vigil.PermissionDeniedError, "subfolder", vigil.Node, socket_dir=self.directory, shared=True)
        (self.directory / "subfolder").mkdir(0o700)
        vigil.Node(socket_dir=self.directory / "subfolder", shared=True).close()
        (self.directory / "data").mkdir(0o700)
        (self.directory / "data/invalidations").symlink_to(self.directory)
        self.assertRaisesRegex(vigil.PermissionDeniedError, "link", self.open)

    @unittest.skipUnless(os.getuid() == 0, "only root can give a directory away")
    def test_where_everybody_may_write_root_neither_trusts_nor_locks_out_another_user(self):
        self.directory.chmod(0o1777)
        self.assertRaisesRegex(vigil.PermissionDeniedError, "root does not create", self.open)
        self.assertRaisesRegex(vigil.PermissionDeniedError, "root does not create", vigil.Node,
                               socket_dir=self.directory / "socket", shared=True)
        (self.directory / "own").mkdir(0o700), (self.directory / "folder").mkdir(0o700)
        (self.directory / "link").symlink_to("own")
        for planted in self.directory / "folder", self.directory / "link":
            os.lchown(planted, 65534, 65534)
            self.assertRaisesRegex(vigil.PermissionDeniedError, "anybody", vigil.Node, socket_dir=planted, shared=True)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
