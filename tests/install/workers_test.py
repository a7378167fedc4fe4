"""The real gunicorn, Celery and RQ, with their default workers, on the application shop.py.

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

import programs

HERE = pathlib.Path(__file__).resolve().parent
MODULES = HERE.parents[1] / "vigil/python"
os.environ.update(VIGIL_LIBRARY=sys.argv[1], PYTHONPATH=f"{MODULES}:{HERE}", PYTHONDONTWRITEBYTECODE="1")
sys.path.append(str(MODULES))

import vigil  # pylint: disable=wrong-import-position


def eventually(condition):
    while not (result := condition()):
        time.sleep(0.05)
    return result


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
    """One gunicorn with four workers, which are recycled. Its socket outlasts it."""

    def __init__(self, test, options, flags):
        self.test, self.options, self.flags = test, options, flags
        self.listener = test.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.start()

    def start(self):
        self.arbiter = self.test.start_shop(
            self.options, "-m", "gunicorn", "--workers=4", "--max-requests=60", "--max-requests-jitter=60",
            "--timeout=200", "--log-level=warning", f"--bind=fd://{self.listener.fileno()}", *self.flags,
            "shop:site", pass_fds=[self.listener.fileno()])

    def ask(self, method, key=""):
        """The body; None after an error."""
        with contextlib.closing(http.client.HTTPConnection(*self.listener.getsockname())) as connection:
            with contextlib.suppress(OSError, http.client.HTTPException):
                connection.request(method, "/" + key)
                response = connection.getresponse()
                return response.read().decode() if response.status == 200 else None
        return None

    def owner(self):
        return json.loads(eventually(lambda: self.ask("GET")))["owner"]

    def kill_owner(self):
        owner = self.owner()
        if owner == self.arbiter.pid:  # with --preload; a supervisor would start it again
            self.test.kill(self.arbiter)
            self.start()
        else:
            with contextlib.suppress(ProcessLookupError):  # it was recycled
                os.kill(owner, signal.SIGKILL)
        eventually(lambda: self.owner() != owner)


class Gunicorn(ShopTest):
    def test_no_quorum_write_is_lost_through_recycling_hup_and_kills(self):
        members = dict(zip("abc", programs.free_addresses(3)))
        sites = [Site(self, {"group": "shop", "node_id": name, "members": members, "data_dir": name,
                             "default_ack": "quorum"}, flags)
                 for name, flags in zip("abc", [[], ["--preload"], []])]
        written, ending = [], threading.Event()

        def write():
            for number, site in enumerate(itertools.cycle(sites)):
                if ending.is_set():
                    return
                if site.ask("PUT", str(number)):
                    written.append(str(number))

        def after_more_writes():
            goal = len(written) + 100
            eventually(lambda: len(written) >= goal)

        writer = threading.Thread(target=write, daemon=True)
        self.addCleanup(ending.set)
        writer.start()
        for site in sites[:2]:
            after_more_writes()
            site.arbiter.send_signal(signal.SIGHUP)
            after_more_writes()
            site.kill_owner()
        after_more_writes()
        ending.set()
        writer.join()
        for name in "abc":  # as a further process, since a request for each key would take long
            with vigil.Node(**dict(sites[0].options, node_id=name, data_dir=self.directory / name)) as node:
                node.wait_until_ready(60)
                self.assertEqual(node.get(written[-1], freshness="linearizable", timeout=60), written[-1].encode())
                self.assertEqual([key for key in written if node.get(key, timeout=60) is None], [])
        self.assertEqual(eventually(lambda: sites[1].ask("GET", written[0])), written[0])


class JobQueues(ShopTest):
    """The worker is the owner, and runs each job in a forked child. This process is attached."""

    JOBS = 20

    def start_worker(self, *arguments):
        options = {"data_dir": str(self.directory / "data"), "default_ack": "disk"}
        self.start_shop(options, *arguments)
        eventually((self.directory / "data/redis.sock").exists)
        return self.enterContext(vigil.Node(**options))

    def await_jobs(self, node):
        eventually(lambda: len(node.redis().keys("done:*")) == self.JOBS)
        self.assertFalse(node.is_owner)

    def test_celery(self):
        import celery  # pylint: disable=import-outside-toplevel
        node = self.start_worker("-m", "celery", "--quiet", "--app=shop:tasks", "worker", "--without-mingle")
        with celery.Celery(broker=node.url.replace("unix", "redis+socket", 1)) as tasks:
            for number in range(self.JOBS):
                tasks.send_task("record", [number])
        self.await_jobs(node)

    def test_rq(self):
        import redis  # pylint: disable=import-outside-toplevel
        import rq  # pylint: disable=import-outside-toplevel
        node = self.start_worker("-c", """if True:
            import rq, shop
            rq.Worker(["default"], connection=shop.node.redis()).work(logging_level="WARNING")""")
        queue = rq.Queue(connection=redis.Redis.from_url(node.url))
        for number in range(self.JOBS):
            queue.enqueue("shop.record", number)
        eventually(lambda: queue.finished_job_registry.count == self.JOBS)
        self.await_jobs(node)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
