"""The backend whose entries are ordinary keys of a node."""

from __future__ import annotations

import itertools
import math
import re
import typing

from django.core.cache.backends.base import DEFAULT_TIMEOUT

from ._backend import Backend, Key, Timeout, Version
from ._values import batches, dumps, loads


class DurableCache(Backend):
    """A cache backend for sessions. Its entries are ordinary keys, which the default policy never evicts. Writes
    wait for a quorum, and reads are linearizable. In an outage both raise vigil.Error."""

    # The script returns the sum as a string, because a Lua number would round a large sum.
    _ADD_TO = """if redis.call('EXISTS', KEYS[1]) == 0 then return false end
                 redis.call('INCRBY', KEYS[1], ARGV[1])
                 return redis.call('GET', KEYS[1])"""

    def get(self, key: Key, default: object = None, version: Version = None) -> typing.Any:
        data = self.node.get(self._key(key, version), freshness="linearizable")
        return default if data is None else loads(data)

    def get_many(self, keys: typing.Iterable[Key], version: Version = None) -> dict[Key, typing.Any]:
        names = {key: self._key(key, version) for key in keys}
        found = [data for batch in batches(zip(names.values())) for data in self._read("MGET", *itertools.chain(*batch))]
        return {key: loads(data) for key, data in zip(names, found) if data is not None}

    def set(self, key: Key, value: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> None:
        self._write("SET", self._key(key, version), dumps(value), *self._expiry(timeout))

    def set_many(self, data: dict[Key, object], timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> list[Key]:
        for batch in batches([(self._key(key, version), dumps(value)) for key, value in data.items()]):
            self._write("MSETEX", len(batch), *itertools.chain(*batch), *self._expiry(timeout))
        return []

    def add(self, key: Key, value: object, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> bool:
        return self._write("SET", self._key(key, version), dumps(value), *self._expiry(timeout), "NX") is not None

    def touch(self, key: Key, timeout: Timeout = DEFAULT_TIMEOUT, version: Version = None) -> bool:
        return bool(self._write("PEXPIRE", self._key(key, version), self._ttl_ms(timeout)))

    def delete(self, key: Key, version: Version = None) -> bool:
        return bool(self._write("DEL", self._key(key, version)))

    def delete_many(self, keys: typing.Iterable[Key], version: Version = None) -> None:
        for batch in batches([(self._key(key, version),) for key in keys]):
            self._write("DEL", *itertools.chain(*batch))

    def clear(self) -> None:
        self.get("")  # A linearizable read ensures that this node has all keys.
        pattern, cursor = re.sub(rb"(\W)", rb"\\\1", self._name) + b"\0*", None
        while cursor != b"0":
            cursor, keys = self.node._port.call("SCAN", cursor or 0, "MATCH", pattern, "COUNT", 1000)
            if keys:
                self._write("DEL", *keys)

    def _key(self, key: Key, version: Version) -> bytes:
        return self._name + b"\0" + super()._key(key, version)

    def _expiry(self, timeout: Timeout) -> tuple[str, int]:
        return ("PX", ttl) if (ttl := self._ttl_ms(timeout)) > 0 else ("PXAT", 1)

    def _add_to(self, key: bytes, delta: int) -> int | None:
        total = self._write("EVAL", self._ADD_TO, 1, key, delta)
        return None if total is None else int(total)

    def _left_ms(self, key: Key, version: Version) -> float:
        left: int = self._read("PTTL", self._key(key, version))
        return math.inf if left == -1 else max(left, 0)

    def _read(self, *words: object) -> typing.Any:
        return self.node._port.with_setting("FRESHNESS", "linearizable").call(*words)

    def _write(self, *words: object) -> typing.Any:
        # The group's default waits for a quorum, except in the available mode. There a named quorum is refused.
        ack = self._options.get("default_ack", "default")
        is_available = self._options.get("failover_mode") == "available" or "takeover_after" in self._options
        if ack == "default" and not is_available:
            return self.node._port.call(*words)
        is_durable = ack in ("disk", "quorum-durable", "in-sync-durable")
        return self.node._port.with_ack("quorum-durable" if is_durable else "quorum").call(*words)
