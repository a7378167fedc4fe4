"""The queue, the lock, the rate limiter and asyncio of the Python module.

    recipes_test.py LIBRARY PUSH_JOBS
"""

import asyncio
import concurrent.futures
import logging
import pathlib
import re
import signal
import sys
import threading
import time
import unittest
import unittest.mock

import redis

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "install"))
import programs
from programs import until

ROOT = pathlib.Path(__file__).resolve().parents[2]
PUSH_JOBS = sys.argv[2]
vigil = programs.import_vigil()

logging.getLogger("vigil").disabled = True

HOLDER = """
import sys, vigil
lock = vigil.Lock(vigil.Node(data_dir="data", shared=True), "l", ttl=1)
lock.acquire()
print(lock.token, flush=True)
sys.stdin.readline()
print(lock.held, lock.release())
"""


class NodeTest(programs.ProgramTest):
    def setUp(self):
        super().setUp()
        self.threads, self.stop = concurrent.futures.ThreadPoolExecutor(8), threading.Event()
        self.addCleanup(self.threads.shutdown)
        self.addCleanup(self.stop.set)
        self.node = self.open()

    def open(self, **options):
        node = vigil.Node(**options)
        self.addCleanup(node.close)
        return node

    def waiters(self):
        return self.node.redis().info("clients")["blocked_clients"]


class Queue(NodeTest):
    def test_a_python_worker_does_the_jobs_of_a_cpp_producer(self):
        [address] = programs.free_addresses(1)
        node = self.open(group="shop", node_id="a", members={"a": address}, data_dir=self.directory / "a")
        node.wait_until_ready()
        queue, seen = vigil.Queue(node, "images"), []
        worker = self.threads.submit(queue.work, lambda job: seen.append(job.data), self.stop)
        self.finish(self.start(PUSH_JOBS, address, "images", "a.png", "b.png"))
        until(lambda: len(seen) == 2)
        self.stop.set()
        worker.result()
        self.assertEqual(seen, [b"a.png", b"b.png"])
        self.assertFalse(any(queue.status().values()))

    def test_a_job_that_fails_is_retried_later_and_then_is_a_dead_letter(self):
        queue, times = vigil.Queue(self.node, "q", max_attempts=3, backoff=0.2), []
        self.assertEqual((queue.push("x", id="a"), queue.push("y", id="a")), ("a", None))
        self.threads.submit(queue.work, lambda _: times.append(time.monotonic()) or 1 / 0, self.stop)
        until(queue.dead_letters)
        self.stop.set()
        [job] = queue.dead_letters()
        self.assertEqual((job.id, job.data, job.attempt), ("a", b"x", 3))
        self.assertIn("ZeroDivisionError", job.error)
        self.assertGreater(times[2] - times[0], 0.29)
        until(lambda: not self.waiters())
        for missing in "", None:
            self.assertRaises(ValueError, queue.redrive, missing)
        self.assertEqual(queue.redrive("b"), 0)
        self.assertEqual((queue.redrive_all(), queue.cancel("a"), queue.cancel("a")), (1, True, False))

    def test_a_job_outlasts_its_lease_and_is_given_back_at_the_stop(self):
        queue, begun = vigil.Queue(self.node, "q", lease=1), threading.Event()

        def handler(job):
            begun.set()
            job.stop.wait()
            raise InterruptedError

        worker = self.threads.submit(queue.work, handler, self.stop)
        time.sleep(1)  # so the lease cannot count from the beginning of the pop
        queue.push("x")
        begun.wait()
        begun.clear()
        self.assertFalse(begun.wait(1.3))
        self.stop.set()
        worker.result()
        self.assertEqual([queue.status()[each] for each in ("ready", "running", "delayed")], [1, 0, 0])

    def test_a_handler_that_hangs_is_told_to_stop_and_loses_its_job(self):
        queue = vigil.Queue(self.node, "q", lease=0.5, max_attempts=1, time_limit=0.1)
        queue.push("x")

        def handler(job):
            job.stop.wait()
            until(queue.dead_letters)
            self.stop.set()

        queue.work(handler, self.stop)

    def test_a_worker_that_stops_as_a_job_arrives_leaves_it_ready(self):
        queues = [vigil.Queue(self.node, f"q{number}", lease=3600) for number in range(40)]
        for number, queue in enumerate(queues):
            stop = threading.Event()
            worker = self.threads.submit(queue.work, lambda job: None, stop)
            time.sleep(0.003)
            stop.set()
            time.sleep(0.014 + number / 8000)  # about when the worker looks at it
            queue.push("x")
            worker.result()
        until(lambda: not any(queue.status()["running"] for queue in queues))

    def test_an_exit_counts_as_an_attempt_but_that_of_a_forked_child_does_not(self):
        self.assertEqual(self.finish(self.start(sys.executable, "-B", "-c", """
import logging, os, sys, vigil
logging.disable()
queue = vigil.Queue(vigil.Node(data_dir="data", shared=True), "q", max_attempts=1)
def handler(job):
    if os.fork() != 0:
        os.wait()
        print(queue.status()["running"], flush=True)
    sys.exit()
queue.push("x")
parent = os.getpid()
try:
    queue.work(handler)
finally:
    if os.getpid() == parent:
        print(queue.status()["dead"])
""")), "1\n1\n")

    def test_an_interruption_leaves_no_lease_that_is_renewed(self):
        start = threading.Thread.start

        def interrupted(thread):
            start(thread)
            raise KeyboardInterrupt

        queue = vigil.Queue(self.node, "q", max_attempts=1)
        queue.push("x")
        with unittest.mock.patch.object(threading.Thread, "start", interrupted):
            self.assertRaises(KeyboardInterrupt, vigil.Lock(self.node, "l").acquire)
            self.assertRaises(KeyboardInterrupt, queue.work, print)
        with vigil.Lock(self.node, "l", wait=0):
            self.assertEqual(queue.status()["running"], 0)

    def test_a_job_is_pushed_and_done_in_transactions(self):
        queue, client = vigil.Queue(self.node, "q"), self.node.redis()
        pipeline = client.pipeline().set("order", 1)
        queue.push("x", priority=101, pipeline=pipeline)
        self.assertRaises(redis.ResponseError, pipeline.execute)
        self.assertIsNone(self.node.get("order"))
        queue.push("x", pipeline=pipeline.set("order", 2))
        pipeline.execute()
        self.assertRaises(ValueError, queue.push, "x", pipeline=client.pipeline(transaction=False))

        def handler(job):
            self.stop.set()
            for _ in range(2):
                queue.done(job, pipeline=pipeline.incr("order"))
                pipeline.execute()

        queue.work(handler, self.stop)
        self.assertEqual((self.node.get("order"), any(queue.status().values())), (b"3", False))

    def test_work_ends_with_an_error_that_waiting_does_not_cure(self):
        self.assertRaisesRegex(vigil.Error, "lease", vigil.Queue(self.node, "q", lease=0).work, print)
        worker = self.threads.submit(vigil.Queue(self.node, "q").work, print)
        until(self.waiters)
        self.node.close()
        self.assertRaisesRegex(vigil.Error, "closed", worker.result)


class Lock(NodeTest):
    def test_it_renews_itself_and_the_next_token_is_greater(self):
        other = vigil.Lock(self.node, "l", ttl=1)
        with vigil.Lock(self.node, "l", ttl=1) as lock:
            self.assertRaises(RuntimeError, lock.acquire)
            self.assertRaisesRegex(vigil.Error, "somebody", vigil.Lock(self.node, "l", wait=0).__enter__)
            waiter = self.threads.submit(other.acquire)
            time.sleep(1.5)
            self.assertEqual((lock.held, waiter.done()), (True, False))
        self.assertEqual((waiter.result(), lock.held, other.held), (True, False, True))
        self.assertGreater(other.token, lock.token)
        self.assertEqual((other.release(), other.release()), (True, False))

    def test_a_holder_that_was_paused_knows_of_its_loss(self):
        node = self.open(data_dir=self.directory / "data", shared=True)
        holder = self.start(sys.executable, "-B", "-c", HOLDER)
        token = int(holder.stdout.readline())
        holder.send_signal(signal.SIGSTOP)
        with vigil.Lock(node, "l") as lock:
            holder.send_signal(signal.SIGCONT)
            self.assertEqual(self.finish(holder), "False False\n")
            self.assertGreater(lock.token, token)

    def test_a_call_ends_although_the_host_is_stopped(self):
        queue = vigil.Queue(self.open(data_dir=self.directory / "data", shared=True), "q")
        queue.push("x")
        programs.pause_host_in(self.directory)
        with unittest.mock.patch("vigil._port.REPLY_SECONDS", 0):
            self.assertRaises(vigil.OutcomeUnknownError, queue.push, "y")

    def test_a_signal_before_the_first_line_of_exit_ends_the_renewals(self):
        def interrupt(*_):
            raise KeyboardInterrupt

        with self.assertRaises(KeyboardInterrupt), vigil.Lock(self.node, "l", ttl=1) as lock:
            sys.settrace(interrupt)  # at the next call, once
        until(lambda: not lock.held)

    def test_a_block_whose_lock_is_lost_raises(self):
        with self.assertRaisesRegex(vigil.Error, "lost"), vigil.Lock(self.node, "l", ttl=1) as lock:
            self.node.close()
            until(lambda: not lock.held)

    def test_one_process_leads_until_it_stops_and_then_another_leads(self):
        leads = threading.Event()
        first = self.threads.submit(vigil.Lock(self.node, "l").lead,
                                    lambda ending: leads.set() or ending.wait(), self.stop)
        leads.wait()
        second = self.threads.submit(vigil.Lock(self.node, "l").lead, lambda _: "finished")
        until(self.waiters)
        self.stop.set()
        self.assertEqual((first.result(), second.result()), (None, "finished"))


class Others(NodeTest):
    def test_a_limiter_refuses_beyond_its_limit(self):
        limiter = vigil.RateLimiter(self.node, "logins", limit=2, window=3600)
        self.assertEqual([bool(limiter.take(user)) for user in "aaab"], [True, True, False, True])
        self.assertGreater(limiter.take("a").retry_after, 3000)
        limiter.reset("a")
        self.assertEqual(limiter.take("a", cost=3), vigil.Decision(False, 2, float("inf")))

    def test_the_recipes_of_the_page_run(self):
        page = (ROOT / "docs/python.md").read_text().partition("## A cache")[2]
        blocks = re.findall(r"```python\n(.*?)```", page, re.S)
        self.assertTrue(blocks)
        self.stop.set()
        for code in blocks:
            exec(code, {"vigil": vigil, "node": self.node, "stop": self.stop,  # pylint: disable=exec-used
                        "queue": vigil.Queue(self.node, "mail"), "send_mail": print,
                        "more_to_do": lambda: False, "query_price": str, "update_price": str})


class Asyncio(NodeTest):
    def test_calls_and_redis_py_share_the_data(self):
        async def run():
            async with self.node.redis_async() as client:
                receipt = await self.node.set_async("k", "v", ttl=100)
                return [await client.get("k"), await self.node.get_async("k"),
                        await self.node.get_async("k", freshness=receipt),
                        (await vigil.RateLimiter(self.node, "r", limit=1, window=1).take_async("k")).allowed]

        self.assertEqual(asyncio.run(run()), [b"v", b"v", b"v", True])

    def test_a_task_that_is_cancelled_again_and_again_leaves_the_lock_free(self):
        async def enter():
            async with vigil.Lock(self.node, "l"):
                await asyncio.Event().wait()

        async def run():
            for _ in range(20):
                task = asyncio.ensure_future(enter())
                await asyncio.sleep(0)
                while task.cancel():
                    await asyncio.sleep(0)
            async with vigil.Lock(self.node, "l"):
                pass

        asyncio.run(run())

    def test_a_wait_for_a_lock_blocks_no_other_task_and_can_be_cancelled(self):
        async def hold():
            async with vigil.Lock(self.node, "l", ttl=1000) as lock:
                return lock.held

        async def run():
            async with vigil.Lock(self.node, "l", ttl=1000):
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(hold(), 0.1)
            return await hold()

        self.assertTrue(asyncio.run(run()))

    def test_a_worker_that_is_cancelled_cancels_its_handler_and_gives_the_job_back(self):
        queue = vigil.Queue(self.node, "q")

        async def run():
            hangs = asyncio.Event()

            async def handler(job):
                if job.data == b"slow":
                    hangs.set()
                    await asyncio.sleep(1000)

            worker = asyncio.ensure_future(queue.work_async(handler))
            for data in "quick", "slow":
                await queue.push_async(data)
            await hangs.wait()
            worker.cancel()
            await asyncio.wait([worker])

        asyncio.run(run())
        self.assertEqual([queue.status()[each] for each in ("ready", "running", "delayed")], [1, 0, 0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
