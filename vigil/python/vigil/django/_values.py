"""How the backends store and send Django's values."""

from __future__ import annotations

import pickle
import typing

# The limits of one request. A larger batch would delay the other workers' requests.
_BATCH_KEYS_MAX, _BATCH_BYTES_MAX = 1000, 4 << 20
MISSING = object()
Item = typing.Tuple[bytes, ...]  # The arguments of a command for one key.


def dumps(value: object) -> bytes:
    """An integer is stored as its digits, so that the node can add to it."""
    return b"%d" % value if type(value) is int else pickle.dumps(value, pickle.HIGHEST_PROTOCOL)


def loads(data: bytes) -> typing.Any:
    return pickle.loads(data) if data.startswith(pickle.PROTO) else int(data)


def batches(items: typing.Iterable[Item]) -> typing.Iterator[list[Item]]:
    batch, size = [], 0
    for item in items:
        batch.append(item)
        if (size := size + sum(map(len, item))) >= _BATCH_BYTES_MAX or len(batch) == _BATCH_KEYS_MAX:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
