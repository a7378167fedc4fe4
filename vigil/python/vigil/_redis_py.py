"""redis-py clients that wait while a shared node's host process restarts, instead of failing to connect."""

from __future__ import annotations

import redis
import redis.asyncio

from ._errors import Error
from ._waiting import in_executor


def _await_host(connect):
    try:
        connect().close()
    except Error as error:
        raise redis.ConnectionError(str(error)) from error


def client(path, connect, options):
    class Connection(redis.UnixDomainSocketConnection):
        def connect(self):
            try:
                super().connect()
            except redis.ConnectionError:
                _await_host(connect)
                super().connect()

    return redis.Redis(connection_pool=redis.ConnectionPool(connection_class=Connection, path=path, **options))


def async_client(path, connect, options):
    class Connection(redis.asyncio.UnixDomainSocketConnection):
        async def connect(self):
            try:
                await super().connect()
            except redis.ConnectionError:
                await in_executor(_await_host, connect)
                await super().connect()

    made = redis.asyncio.Redis(
        connection_pool=redis.asyncio.ConnectionPool(connection_class=Connection, path=path, **options))
    made.auto_close_connection_pool = True
    return made
