"""A rate limit for a whole group."""

from __future__ import annotations

import dataclasses
import math

from ._arguments import Bytes, Time, to_bytes, to_ms
from ._node import Node
from ._port import fields
from ._waiting import in_executor


@dataclasses.dataclass(frozen=True)
class Decision:
    """The result of RateLimiter.take. It is truthy if the call is allowed."""

    allowed: bool
    remaining: int  # What is left of the limit now.
    retry_after: float  # seconds until this cost is allowed; 0 if allowed, and math.inf if it is above the limit

    def __bool__(self) -> bool:
        return self.allowed


class RateLimiter:
    """Allows each key `limit` calls in a sliding `window`, in the whole group. Thread-safe."""

    def __init__(self, node: Node, name: Bytes, *, limit: int, window: Time):
        self._node, self._name, self._limit, self._window = node, to_bytes(name), limit, window

    def take(self, key: Bytes, cost: int = 1) -> Decision:
        taken = fields(self._node._port.call("RATE.TAKE", self._name, to_bytes(key), self._limit,
                                             to_ms(self._window), "COST", cost))
        retry_after = math.inf if taken["retry_after"] < 0 else taken["retry_after"] / 1000
        return Decision(bool(taken["allowed"]), taken["remaining"], retry_after)

    def reset(self, key: Bytes) -> None:
        """Forgets the key's calls."""
        self._node._port.call("RATE.RESET", self._name, to_bytes(key), to_ms(self._window))

    async def take_async(self, key: Bytes, cost: int = 1) -> Decision:
        return await in_executor(self.take, key, cost)

    async def reset_async(self, key: Bytes) -> None:
        await in_executor(self.reset, key)
