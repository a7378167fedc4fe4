"""Clocks, events and threads for calls that wait."""

from __future__ import annotations

import asyncio
import concurrent.futures
import functools
import inspect
import math
import threading
import time

POLL_SECONDS = 0.02
BACK_OFF_SECONDS = 0.1  # The pause between retries, which is short compared with a failover.


def now():
    return time.clock_gettime(time.CLOCK_BOOTTIME)  # This clock also advances while the machine is suspended.


class When(threading.Event):
    """An event that also counts as set whenever condition() is true. wait() polls the condition."""

    def __init__(self, condition):
        super().__init__()
        self._condition = condition

    def is_set(self):
        return super().is_set() or self._condition()

    def wait(self, timeout=None):
        end = math.inf if timeout is None else now() + timeout
        while not self.is_set() and (left := end - now()) > 0:
            super().wait(min(left, POLL_SECONDS))
        return self.is_set()


async def in_executor(function, *arguments, **options):
    return await asyncio.get_running_loop().run_in_executor(
        None, functools.partial(function, *arguments, **options))


async def on_own_thread(function, undo=lambda: None):
    """Runs function(stop_event) on a dedicated thread, for waits that may never end. If the task is cancelled, this
    sets the event, waits for `function` to return, and then runs `undo`. `undo` runs even if the task is cancelled
    again."""
    stop, executor = threading.Event(), concurrent.futures.ThreadPoolExecutor(1, "vigil-wait")
    result = asyncio.wrap_future(executor.submit(function, stop))
    try:
        return await asyncio.shield(result)
    except asyncio.CancelledError:
        stop.set()
        await asyncio.shield(asyncio.gather(result, asyncio.wrap_future(executor.submit(undo)), return_exceptions=True))
        raise
    finally:
        executor.shutdown(wait=False)


def refuse_coroutine(result, advice):
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("a coroutine would never run; " + advice)
    return result
