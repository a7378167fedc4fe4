"""A job queue."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import inspect
import logging
import math
import os
import random
import threading
import typing

from ._arguments import Bytes, Time, to_bytes, to_ms, to_seconds
from ._errors import Error, is_transient
from ._lease import Lease
from ._node import Node
from ._port import fields
from ._waiting import BACK_OFF_SECONDS, POLL_SECONDS, When, in_executor, now, on_own_thread, refuse_coroutine

if typing.TYPE_CHECKING:
    import redis


@dataclasses.dataclass
class Job:
    id: str
    data: bytes
    attempt: int
    error: str  # why the last attempt has failed
    token: bytes  # Identifies this attempt.
    # Set when a handler of Queue.work should give up: the lease may be lost, the job was cancelled, the time limit
    # has passed, or the worker is stopping. The handler should then raise an exception, because returning marks the
    # job as done.
    stop: threading.Event = dataclasses.field(default_factory=threading.Event, repr=False, compare=False)


def _job(reply):
    job = fields(reply)
    return Job(job["id"].decode(errors="surrogateescape"), job["data"], job["attempt"],
               job["error"].decode(errors="replace"), job["token"])


class Queue:
    """A job queue that all workers of a group share, including workers written in C++. A job runs at least once.
    QueueOptions in vigil/recipes/queue.h describes the options. Thread-safe."""

    def __init__(self, node: Node, name: Bytes, *, lease: Time = 30, max_attempts: int = 5,
                 backoff: Time = 1, max_backoff: Time = 600, time_limit: Time = math.inf):
        if not all(0 <= to_seconds(each) < math.inf for each in (backoff, max_backoff)):
            raise ValueError("backoff and max_backoff must be finite, and not negative")
        if not to_seconds(time_limit) > 0:
            raise ValueError("time_limit must be positive")
        self._time_limit = to_seconds(time_limit)
        self._node, self._name, self._lease, self._max_attempts = node, to_bytes(name), lease, max_attempts
        self._backoff, self._max_backoff = to_seconds(backoff), to_seconds(max_backoff)

    def _send(self, verb, *words, **options):
        words = tuple(each.encode(errors="surrogateescape") if isinstance(each, str) else each for each in words)
        return self._node._port.call("QUEUE." + verb, self._name, *words, **options)

    def push(self, data: Bytes, *, id: str | None = None,
             delay: Time = 0, priority: int = 0, pipeline: redis.client.Pipeline | None = None) -> str | None:
        """Adds a job. Returns its id, or None if a job with that id is already waiting. With a `pipeline` from
        node.redis(), the push takes effect atomically with that transaction's other writes."""
        name = os.urandom(8).hex() if id is None else id
        pushed = self._send("PUSH", to_bytes(data), "ID", name, "DELAY", to_ms(delay), "PRIORITY", priority,
                            pipeline=pipeline)
        return name if pushed else None

    def done(self, job: Job, *, pipeline: redis.client.Pipeline | None = None) -> None:
        """Marks the job as done. A handler uses this with a `pipeline` to finish its job atomically with other
        writes. If the attempt is already over, the whole transaction fails."""
        self._send("DONE", job.id, job.token, pipeline=pipeline)

    def cancel(self, id: str) -> bool:
        """Removes a job. Returns whether there was one."""
        return bool(self._send("CANCEL", id))

    def status(self) -> dict[str, float]:
        """Returns the numbers of ready, running, delayed and dead jobs, and oldest_age in seconds."""
        counts = fields(self._send("STATUS"))
        return {**counts, "oldest_age": counts["oldest_age"] / 1000}

    def dead_letters(self, count: int = 100, skip: int = 0) -> list[Job]:
        return [_job(each) for each in self._send("DEAD", "COUNT", count, "SKIP", skip)]

    def redrive(self, id: str) -> int:
        """Requeues the dead letter `id`. Returns 1, or 0 if there is none."""
        if not id:
            raise ValueError("id is empty; redrive_all() requeues all dead letters")
        return self._send("REDRIVE", "ID", id)

    def redrive_all(self) -> int:
        """Requeues all dead letters, and returns their number."""
        # The command may need many writes, so allow a long time.
        return self._send("REDRIVE", wait=3600)

    def work(self, handler: typing.Callable[[Job], object], stop: threading.Event | None = None) -> None:
        """Calls `handler` for one job after the other until `stop` is set, and renews the lease meanwhile. If the
        handler raises an exception, the job is retried after a back-off. If `stop` was set, the job is released
        instead."""
        stop = stop or threading.Event()
        while not stop.is_set():
            sent = now()
            try:
                reply = self._send("POP", "WAIT", to_ms(math.inf), "LEASE", to_ms(self._lease),
                                   "ATTEMPTS", self._max_attempts, wait=math.inf, stop=stop)
            except Error as error:
                if not is_transient(error):
                    raise
                stop.wait(BACK_OFF_SECONDS)
                continue
            if reply is not None:
                self._attempt(_job(reply), sent, handler, stop)

    def _attempt(self, job, sent, handler, stop):
        limit = now() + self._time_limit
        lease = Lease(to_seconds(self._lease) * 0.8, sent,
                      lambda: now() < limit and self._send("EXTEND", job.id, job.token, to_ms(self._lease)))
        job.stop = When(lambda: stop.is_set() or now() >= limit or not lease.is_valid())
        verb = "RELEASE"
        options: tuple[object, ...] = ()
        try:
            lease.start()
            if not stop.is_set():
                refuse_coroutine(handler(job), "use Queue.work_async")
                verb = "DONE"
        except BaseException as error:
            if not stop.is_set() and lease.is_ours():
                logging.getLogger("vigil").exception("attempt %d at the job %r has failed", job.attempt, job.id)
                # Add jitter, so that jobs that failed together are not retried together.
                most = min(self._backoff * 2 ** min(job.attempt - 1, 62), self._max_backoff)
                verb, options = "RETRY", ("DELAY", to_ms(most * random.uniform(0.5, 1)),
                                          "ERROR", repr(error).encode(errors="replace")[:1024])
            if not isinstance(error, Exception):  # such as SystemExit
                raise
        finally:
            try:
                if lease.is_ours():  # A child that the handler has forked must not end the attempt.
                    self._end(job, verb, options)
            finally:
                lease.end()

    def _end(self, job, verb, options):
        """Ends the attempt with the command `verb`. If this fails, the job is retried when its lease expires."""
        while True:
            try:
                self._send(verb, job.id, job.token, *options)
                return
            except Error as error:
                if not is_transient(error) or job.stop.wait(BACK_OFF_SECONDS):
                    return

    async def push_async(self, data: Bytes, **options: typing.Any) -> str | None:
        return await in_executor(self.push, data, **options)

    async def work_async(self, handler: typing.Callable[[Job], typing.Awaitable[object]]) -> None:
        """Like work(), but runs until the task is cancelled. The handler's task is cancelled when Job.stop is set."""
        loop = asyncio.get_running_loop()

        async def attempt(job):
            if not inspect.isawaitable(begun := handler(job)):
                return  # The handler was a plain function, and has already finished.
            task = asyncio.ensure_future(begun)
            while not task.done() and not job.stop.is_set():
                await asyncio.wait([task], timeout=POLL_SECONDS)
            task.cancel()
            await task

        await on_own_thread(functools.partial(
            self.work, lambda job: asyncio.run_coroutine_threadsafe(attempt(job), loop).result()))
