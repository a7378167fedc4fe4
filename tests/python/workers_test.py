"""The real Django, gunicorn, Celery and RQ, with their default workers, on the application shop.py.

    workers_test.py LIBRARY
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

import redis

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs
from programs import until

vigil = programs.import_vigil()


class ShopTest(programs.ProgramTest):
    def start_shop(self, options, *arguments, **more):
        """Starts a Python program whose shop.py has these options. Its children end with the test."""
        process = subprocess.Popen([sys.executable, *arguments], cwd=self.directory, start_new_session=True,
                                   env=dict(os.environ, NODE_OPTIONS=json.dumps(options)), **more)
        self.addCleanup(self.kill, process)
        return process

    @staticmethod
    def kill(process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Site:
    """One gunicorn with two workers, which are recycled. Its socket outlasts it."""

    def __init__(self, test, options, flags):
        self.test, self.options, self.flags = test, options, flags
        self.listener = test.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.turn = threading.RLock()  # so that no request is under way in a worker that is killed
        self.start()

    def start(self):
        self.is_up = True
        self.arbiter = self.run(
            "-m", "gunicorn", "--workers=2", "--max-requests=60", "--max-requests-jitter=60",
            "--timeout=200", "--log-level=warning", f"--bind=fd://{self.listener.fileno()}", *self.flags, "shop:site")

    def run(self, *arguments):
        return self.test.start_shop(self.options, *arguments, pass_fds=[self.listener.fileno()])

    def ask(self, path):
        """The body; None after an error."""
        with self.turn, contextlib.closing(http.client.HTTPConnection(*self.listener.getsockname())) as connection:
            with contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("GET", path, headers={"Host": "shop"})
                response = connection.getresponse()
                return response.read().decode() if response.status == 200 else None
        return None

    def reload(self):
        self.arbiter.send_signal(signal.SIGHUP)

    def kill_worker(self):
        with self.turn, contextlib.suppress(ProcessLookupError):  # it was recycled
            os.kill(worker := int(self.ask("/worker")), signal.SIGKILL)
            until(lambda: os.kill(worker, 0))

    def kill_host(self):
        programs.kill_hosts_in(self.test.directory / self.options["data_dir"])

    def kill_machine(self):
        with self.turn:
            self.is_up = False
            self.test.kill(self.arbiter)
            self.kill_host()


class Gunicorn(ShopTest):
    def test_no_cached_page_fails_and_no_session_is_lost(self):
        members = dict(zip("abc", programs.free_addresses(3)))
        a, b, c = sites = [Site(self, {"group": "shop", "node_id": name, "members": members, "data_dir": name,
                                       "idle_timeout": 2, "open_timeout": 200}, flags)
                           for name, flags in zip("abc", [[], ["--preload"], []])]
        pages, sessions, ending = [], {}, threading.Event()

        def browse(site):
            for number in itertools.takewhile(lambda _: not ending.wait(0.01), itertools.count()):
                with site.turn:
                    if site.is_up:
                        pages.append(site.ask(f"/page/{number // 4}"))
                    if site.is_up and number % 4 == 0 and (key := site.ask(f"/login/{number}")):
                        sessions[key] = str(number)

        def await_more_sessions():
            goal = len(sessions) + 15
            until(lambda: len(sessions) >= goal)

        users = [threading.Thread(target=browse, args=[site], daemon=True) for site in sites]
        self.addCleanup(ending.set)
        until(lambda: len({site.ask("/page/shared") or site for site in sites}) == 1)
        for user in users:
            user.start()
        for fault in a.reload, b.reload, a.kill_worker, a.kill_host, b.kill_host, c.kill_machine, c.start:
            fault()
            await_more_sessions()
        ending.set()
        for user in users:
            user.join()

        self.assertNotIn(None, pages)
        for (key, name), site in zip(sessions.items(), itertools.cycle(sites)):
            self.assertEqual(until(lambda: site.ask("/name/" + key)), name)
        for site in sites:
            host = redis.Redis(unix_socket_path=f"{self.directory}/{site.options['data_dir']}/redis.sock")
            # A host that has such invalidations would wait for its peers.
            until(lambda: not host.info("caches").get("cache0", {}).get("undelivered_invalidations"))
            host.connection_pool.disconnect()
        for site in sites:
            self.kill(site.arbiter)
        until(lambda: not programs.hosts_in(self.directory))


class Container(Site):
    """A site with its own network namespace and an empty directory. It reads the common options.json."""

    def __init__(self, test, number):
        self.ip, self.link, self.directory = f"10.0.0.{number}", f"link{number}", test.directory / str(number)
        self.directory.mkdir()
        super().__init__(test, None, ["--max-requests=0"])

    def run(self, *arguments):
        switch = self.test.switch.pid
        process = subprocess.Popen([*self.test.at_switch, "unshare", "--net", "--mount", "sh", "-ec", f"""
            ip link add eth0 type veth peer name {self.link} netns {switch}
            nsenter --target={switch} --net ip link set {self.link} master switch up
            ip address add {self.ip}/24 dev eth0; ip link set eth0 up; ip link set lo up
            mount --bind ../hosts /etc/hosts
            exec "$@" """, "-", sys.executable, *arguments],
            cwd=self.directory, start_new_session=True, pass_fds=[self.listener.fileno()])
        self.test.addCleanup(self.test.kill, process)
        return process

    def set_link(self, *words):
        subprocess.run([*self.test.at_switch, "ip", "link", "set", self.link, *words], check=True)

    def kill_host(self):
        programs.kill_hosts_in(self.directory)

    def info(self, section):
        with contextlib.suppress(redis.ConnectionError):
            return redis.Redis(unix_socket_path=f"{self.directory}/socket/redis.sock").info(section)
        return {}

    def has_settled_voters(self, count):
        info = self.info("replication")
        return "members_change" not in info and sum(name.startswith("group_member") for name in info) == count


class IdenticalMachines(ShopTest):
    REQUEST_SECONDS_MAX = 5  # The first write of an outage, or on a new machine, takes the longest.

    def setUp(self):
        super().setUp()
        self.switch = self.start("unshare", "--map-root-user", "--net", "sh", "-ec",
                                 "ip link add switch up type bridge; echo up; exec cat")
        if not self.switch.stdout.readline():
            self.skipTest("it needs network namespaces")
        self.at_switch = ["nsenter", f"--target={self.switch.pid}", "--user", "--net", "--preserve-credentials"]
        self.machines, self.users, self.answers, self.names = [], [], [], itertools.count()
        self.addCleanup(self.end_users)

    def configure(self, max_memory):
        (self.directory / "options.json").write_text(json.dumps(
            {"group": "shop", "peers": "shop:7001", "secret": "s" * 32, "socket_dir": "socket", "max_memory": max_memory}))

    def add_machines(self, *numbers):
        """Lists the machines under the name, and sends users to each as soon as it answers."""
        (self.directory / "hosts").touch()
        added = [Container(self, number) for number in numbers]
        self.machines = [each for each in self.machines + added if each.is_up]
        (self.directory / "hosts").write_text("".join(f"{each.ip} shop\n" for each in self.machines))
        for machine in added:
            self.assertIsNotNone(machine.ask("/worker"))
            self.users.append(threading.Thread(target=self.browse, args=[machine], daemon=True))
            self.users[-1].start()
        return added

    def browse(self, machine):
        for number in itertools.count():
            with machine.turn:
                if not machine.is_up:
                    return
                self.visit(machine, f"/page/{number // 4}" if number % 10 else "/count/visits")
            time.sleep(0.05)

    def visit(self, machine, path):
        with machine.turn:
            began = time.monotonic()
            body = machine.ask(path)
            self.answers.append((body, time.monotonic() - began, machine.ip, path))
        return body

    def end_users(self):
        for machine in self.machines:
            machine.is_up = False

    def await_one_cache(self, machines):
        def is_shared():
            name = f"probe{next(self.names)}"
            return ([each.ask("/count/" + name) for each in machines] == [str(i + 1) for i in range(len(machines))]
                    and len({each.ask("/page/" + name) for each in machines}) == 1)
        until(is_shared)

    def await_three_voters(self):
        """A replica shares the cache a moment before it votes. Until then the group tolerates no fault."""
        until(lambda: all(each.has_settled_voters(3) for each in self.machines))

    def await_caching_alone(self, machine):
        until(lambda: self.visit(machine, "/count/alone") == "unknown")
        path = f"/page/probe{next(self.names)}"
        until(lambda: machine.ask(path) == machine.ask(path))

        def seconds_of(view):
            began = time.monotonic()
            machine.ask(f"/{view}/probe{next(self.names)}")
            return time.monotonic() - began
        for view in "page", "count":  # Most requests take less than the shortest wait for the group.
            self.assertLess(sorted(seconds_of(view) for _ in range(10))[5], 0.5)

    def test_no_request_fails_or_hangs_through_an_edit_a_cut_and_the_loss_of_two_machines(self):
        self.configure(max_memory="64mb")
        a, b, c = self.add_machines(1, 2, 3)
        self.await_one_cache([a, b, c])

        self.configure(max_memory="32mb")
        for machine in a, b, c:
            machine.reload()
        until(lambda: all(machine.info("memory").get("maxmemory") == 32 << 20 for machine in self.machines))
        self.await_one_cache([a, b, c])

        self.await_three_voters()
        a.set_link("nomaster")
        self.await_caching_alone(a)
        self.await_one_cache([b, c])
        a.set_link("master", "switch")
        self.await_one_cache([a, b, c])

        self.await_three_voters()
        b.kill_machine(), c.kill_machine()
        self.await_caching_alone(a)
        self.await_one_cache([a, *self.add_machines(4, 5)])

        self.end_users()
        for user in self.users:
            user.join()
        self.assertEqual([each for each in self.answers if each[0] is None or each[1] > self.REQUEST_SECONDS_MAX], [])


class JobQueues(ShopTest):
    """The worker runs each job in a forked child."""

    JOBS = 20

    def start_worker(self, *arguments):
        options = {"data_dir": str(self.directory / "data"), "default_ack": "disk", "shared": True}
        self.start_shop(options, *arguments)
        return self.enterContext(vigil.Node(**options))

    def await_jobs(self, node):
        until(lambda: len(node.redis().keys("done:*")) == self.JOBS)

    def test_celery(self):
        import celery  # pylint: disable=import-outside-toplevel
        node = self.start_worker("-m", "celery", "--quiet", "--app=shop:tasks", "worker", "--without-mingle")
        with celery.Celery(broker=node.url.replace("unix", "redis+socket", 1)) as tasks:
            for number in range(self.JOBS):
                tasks.send_task("record", [number])
        self.await_jobs(node)

    def test_rq(self):
        import rq  # pylint: disable=import-outside-toplevel
        node = self.start_worker("-c", """if True:
            import rq, shop
            rq.Worker(["default"], connection=shop.node.redis()).work(logging_level="WARNING")""")
        queue = rq.Queue(connection=redis.Redis.from_url(node.url))
        for number in range(self.JOBS):
            queue.enqueue("shop.record", number)
        until(lambda: queue.finished_job_registry.count == self.JOBS)
        self.await_jobs(node)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
