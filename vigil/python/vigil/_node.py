"""A node, embedded in this process or shared through a host."""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import functools
import inspect
import multiprocessing.util
import os
import re
import shutil
import socket
import tempfile
import time
import typing
import urllib.parse
from ctypes import c_int, c_size_t, c_void_p

from . import _library as library
from ._arguments import Ack, Bytes, Path, Time, option_line, option_text, time_text, to_bytes, to_ms, to_seconds
from ._cache_client import CacheClient
from ._errors import DeadlineExceededError, Error, InvalidArgumentError, error_of
from ._hit_path import HIT_PATHS_MAX, HitPath
from ._journal import Journal
from ._log import Log
from ._port import Port
from ._waiting import in_executor

if typing.TYPE_CHECKING:
    from redis import Redis
    from redis.asyncio import Redis as AsyncRedis

_Default = typing.TypeVar("_Default")
_Period = typing.Union[Time, str]  # text such as "500ms"
_Size = typing.Union[int, str]  # text such as "512mb"
# Marks an omitted option. None is not used for this, because os.environ.get() returns None for an unset variable,
# and a forgotten secret or data_dir must be an error.
_DEFAULT: typing.Any = ...
_SOCKET_PATH_BYTES_MAX = 107

_open_nodes: set[Node] = set()


@atexit.register
def _before_exit():
    """Flushes the logs at exit. The nodes stay open for other threads, until C's exit() closes them."""
    for node in list(_open_nodes):
        node._remove_temporary_dir()
        if node._log is not None:
            node._log.end()


def stop_host(directory: Path) -> None:
    """Closes the host process of a data_dir or socket_dir, and waits until it has closed. A process that is still
    attached will start a new host."""
    library.call_and_wait(library.stop_host, os.fsencode(directory))


class Node:
    """A Vigil node, which stays open until close() or the end of the process. Thread-safe.

    The node runs in this process. With shared=True it runs in a host process instead, which any number of processes
    and their forked children can use. Keys and values are buffers, or text that is encoded as UTF-8. A call raises
    Error after five seconds, or after its `timeout`. If the host hangs, that takes one second longer.

    With a `registry`, or with `peers` even if that is empty, the node is a CacheNode, and refuses keys and queues.
    Its locks, rate limiters and messages need a registry without peers, or a private cache.
    `registry` is a connection string of PostgreSQL. Without a registry, empty `peers` make the cache private,
    and cannot be combined with a `group` or a `secret`.
    """

    def __init__(
        self,
        *,
        shared: bool = False,
        local_cache_bytes: int = 0,
        host_timeout: Time = 0.5,
        data_dir: Path = _DEFAULT,
        socket_dir: Path = _DEFAULT,
        idle_timeout: _Period = _DEFAULT,
        open_timeout: _Period = _DEFAULT,
        group: str = _DEFAULT,
        peers: list[str] | str = _DEFAULT,
        registry: str = _DEFAULT,
        registry_lease: _Period = _DEFAULT,
        advertise: str = _DEFAULT,
        node_id: str = _DEFAULT,
        members: dict[str, str] | str = _DEFAULT,
        join: list[str] | str = _DEFAULT,
        listen: str = _DEFAULT,
        moved_from: str = _DEFAULT,
        replicate_from: str = _DEFAULT,
        autopilot: bool = _DEFAULT,
        labels: dict[str, str] | str = _DEFAULT,
        priority: int = _DEFAULT,
        secret: list[str] | str = _DEFAULT,
        read_only_secret: list[str] | str = _DEFAULT,
        read_write_secret: list[str] | str = _DEFAULT,
        admin_secret: list[str] | str = _DEFAULT,
        protected_mode: bool = _DEFAULT,
        tls_certificate_file: Path = _DEFAULT,
        tls_key_file: Path = _DEFAULT,
        tls_ca_file: Path = _DEFAULT,
        tls_optional: bool = _DEFAULT,
        tls_check_host: bool = _DEFAULT,
        default_ack: Ack = _DEFAULT,
        max_staleness: _Period = _DEFAULT,
        fsync: str = _DEFAULT,
        max_memory: _Size = _DEFAULT,
        eviction: str = _DEFAULT,
        databases: int = _DEFAULT,
        max_key_bytes: _Size = _DEFAULT,
        max_value_bytes: _Size = _DEFAULT,
        down_after: _Period = _DEFAULT,
        failover_timeout: _Period = _DEFAULT,
        quorum: int = _DEFAULT,
        fast_fail: bool = _DEFAULT,
        unclean_election_after: _Period = _DEFAULT,
        failover_mode: str = _DEFAULT,
        takeover_after: _Period = _DEFAULT,
        isolation_timeout: _Period = _DEFAULT,
        refuse_writes_when_isolated: bool = _DEFAULT,
        forward_writes: bool = _DEFAULT,
        min_replicas_to_write: int = _DEFAULT,
        min_replicas_max_lag: _Period = _DEFAULT,
        max_unreplicated_bytes: _Size = _DEFAULT,
        max_unreplicated_time: _Period = _DEFAULT,
        compress_replication: bool = _DEFAULT,
        log_memory_bytes: _Size = _DEFAULT,
        log_disk_bytes: _Size = _DEFAULT,
        checkpoint_period: _Period = _DEFAULT,
        check_period: _Period = _DEFAULT,
        auto_repair: bool = _DEFAULT,
        on_storage_failure: str = _DEFAULT,
        rollback_window: _Period = _DEFAULT,
        close_timeout: _Period = _DEFAULT,
        slow_log_threshold: _Period = _DEFAULT,
        slow_log_length: int = _DEFAULT,
        max_async_operations: int = _DEFAULT,
    ):
        """With `local_cache_bytes`, this process keeps a copy of hot cache entries, up to that size. A hit on a shared
        node is then much cheaper, but may miss a write that another process has just made. A cache bypasses a host that
        has not answered within `host_timeout`. vigil_open in vigil/c.h describes the other options."""
        given = dict(locals())
        options = {name: time_text(given[name]) if each.annotation == "_Period" else given[name]
                   for name, each in inspect.signature(Node).parameters.items()
                   if each.default is _DEFAULT and given[name] is not _DEFAULT}
        if local_cache_bytes < 0 or not 0 < to_seconds(host_timeout) <= 60:
            raise InvalidArgumentError("local_cache_bytes is 0 or more, and host_timeout from over 0 to 60 seconds")
        self._cache_options = local_cache_bytes, to_seconds(host_timeout)
        self._node, self._shared, self._process = c_void_p(), shared, os.getpid()
        self._hit_path = functools.lru_cache(HIT_PATHS_MAX)(functools.partial(HitPath, self._node))
        # Keyed by process id, because a forked child needs its own connections.
        self._clients: dict[int, CacheClient] = {}
        self._dir_descriptor: int | None = None
        self._temporary_dir: str | None = None
        if not shared and not options.keys() & {"data_dir", "socket_dir"}:
            with contextlib.suppress(OSError):  # A failure is tolerable, because only redis-py needs the socket.
                options["socket_dir"] = self._temporary_dir = tempfile.mkdtemp(prefix="vigil-")
        self._log = None if shared else Log()
        self._open({**options, **({"log_descriptor": self._log.descriptor} if self._log else {"shared": True})})
        directory = options.get("data_dir", options.get("socket_dir"))
        self._dir = directory and os.path.realpath(option_text("", directory).strip())
        has_peers = "peers" in options and (peers.strip() if isinstance(peers, str) else peers and any(peers))
        self._journal_options = (self._dir if shared else None,
                                 "peers" if has_peers or "registry" in options else "private" if "peers" in options else "members",
                                 os.fsencode(option_text("", options.get("group", "")).strip()))
        _open_nodes.add(self)
        # Close the node explicitly at the end of a multiprocessing child. Such a child does not
        # call C's exit(), which closes the node in other processes.
        if multiprocessing.parent_process():
            multiprocessing.util.Finalize(None, self.close, exitpriority=0)

    def _open(self, options):
        try:
            lines = "".join(map(option_line, options, options.values()))
            library.call_and_wait(library.open_node, os.fsencode(lines), self._node)
        except (TypeError, ValueError):
            self._release()
            raise
        except Error as error:
            self._release()

            def name(number):
                return "the option " + lines.split("\n")[int(number[1]) - 1].split(" ")[0]
            raise error_of(error.code, re.sub(r"line (\d+) of the options", name, str(error))) from None

    def wait_until_ready(self, seconds: Time = 30) -> None:
        """Waits until the node has its group's data, and is the master or is linked to it."""
        end = time.monotonic() + to_seconds(seconds)
        while True:  # Wait in short steps, so that Python can handle Ctrl-C in between.
            left = max(end - time.monotonic(), 0)
            try:
                library.call_and_wait(library.wait_ready, self._node, round(min(left, 0.1) * 1000))
                return
            except DeadlineExceededError:
                if left <= 0.1:
                    raise

    def get(self, key: Bytes, default: _Default | None = None, *, freshness: str | Time | None = None,
            database: int | None = None, timeout: Time | None = None) -> bytes | _Default | None:
        """Returns the value, or `default` if there is no such key. A node that has been out of touch for
        max_staleness raises UnavailableError. `freshness` replaces that rule: "local" for data of any age, a receipt
        that set() has returned, a maximum age, or "linearizable"."""
        key, value, size = to_bytes(key), c_void_p(), c_size_t()
        plain = freshness is None and database is None and timeout is None
        options = None if plain else library.options(database, timeout, freshness=freshness)
        waits = library.uses_gevent() and (freshness is not None or self._shared)
        call = library.call_and_wait if waits else library.call
        if not call(library.get, self._node, options, key, len(key), value, size):
            return default
        try:
            return ctypes.string_at(value, size.value)
        finally:
            library.free(value)

    def set(self, key: Bytes, value: Bytes, ttl: Time | None = None, ack: Ack | None = None, *,
            database: int | None = None, timeout: Time | None = None) -> str:
        """Sets the key. By default the write waits for all that the store offers. `ack` chooses "memory", "disk",
        "quorum", "quorum-durable", "in-sync", "in-sync-durable", or a number of replicas. Returns a receipt. Pass the
        receipt as `freshness` to get() to see this write on any node."""
        key, value, receipt = to_bytes(key), to_bytes(value), c_void_p()
        library.call_and_wait(library.set_key, self._node, library.options(database, timeout, ack, ttl), key, len(key),
                              value, len(value), receipt)
        return library.take_text(receipt)

    def delete(self, key: Bytes, ack: Ack | None = None, *, database: int | None = None,
               timeout: Time | None = None) -> bool:
        """Deletes the key, and returns whether it existed."""
        key = to_bytes(key)
        options = library.options(database, timeout, ack)
        return library.call_and_wait(library.delete, self._node, options, key, len(key), None)

    async def get_async(self, key: Bytes, default: _Default | None = None,
                        **options: typing.Any) -> bytes | _Default | None:
        """Like get(). Runs in the event loop's executor, unless the read only touches local memory."""
        if not self._shared and not options:
            return self.get(key, default)
        return await in_executor(self.get, key, default, **options)

    async def set_async(self, key: Bytes, value: Bytes, **options: typing.Any) -> str:
        return await in_executor(self.set, key, value, **options)

    def metrics(self) -> str:
        """Returns the node's metrics in Prometheus' format."""
        text = c_void_p()
        library.call_and_wait(library.metrics, self._node, text)
        return library.take_text(text)

    def backup(self, directory: Path) -> None:
        """Copies the persisted data to a new directory, while reads and writes go on. The backup is complete and
        synced when the call returns, which may take up to an hour. The node must have a data_dir."""
        library.call_and_wait(library.backup, self._node, os.fsencode(option_text("directory", directory)))

    @staticmethod
    def restore(backup: Path, data_dir: Path) -> None:
        """Restores a backup as a private store in `data_dir`, which must be missing or empty."""
        library.call_and_wait(library.restore, os.fsencode(option_text("backup", backup)),
                              os.fsencode(option_line("data_dir", data_dir)))

    @property
    def url(self) -> str:
        """The address of the node's Redis port, such as unix:///var/lib/shop/redis.sock."""
        path = self._socket_path()
        if len(os.fsencode(path)) > _SOCKET_PATH_BYTES_MAX:
            raise ValueError(f"{path} is too long for a socket, whose path has up to "
                             f"{_SOCKET_PATH_BYTES_MAX} bytes: use a shorter data_dir, or Node.redis()")
        return "unix://" + urllib.parse.quote(os.fsencode(path))

    def connect(self, timeout: Time = 5) -> socket.socket:
        """Returns a new connection to the node that speaks Redis' protocol."""
        descriptor = c_int()
        library.call_and_wait(library.connect, self._node, min(to_ms(timeout), 2**32 - 1), descriptor)
        return socket.socket(fileno=descriptor.value)

    def redis(self, **options: typing.Any) -> Redis:
        """Returns a redis-py client for this node. `options` are passed to its connections."""
        from . import _redis_py
        return _redis_py.client(self._short_socket_path(), self.connect, options)

    def redis_async(self, **options: typing.Any) -> AsyncRedis:
        """As redis(), for asyncio."""
        from . import _redis_py
        return _redis_py.async_client(self._short_socket_path(), self.connect, options)

    def close(self) -> None:
        """Syncs and closes an embedded node. For a shared node, only detaches this process."""
        self._caches.close()
        try:
            library.call_and_wait(library.close, self._node)
        except Error:
            self._release()
            raise
        self._release()  # Not in a `finally`: after an interruption the node may still write to its log.

    def __enter__(self) -> Node:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def _caches(self) -> CacheClient:
        if (client := self._clients.get(process := os.getpid())) is None:
            client = CacheClient(Port(self.connect), Journal(*self._journal_options), *self._cache_options)
            client = self._clients.setdefault(process, client)
            self._clients = {process: client}
        return client

    @property
    def _port(self) -> Port:
        return self._caches.port

    def _socket_path(self):
        if not self._dir:
            raise ValueError("there is no temporary directory for the node's socket; give it a socket_dir")
        return self._dir + "/redis.sock"

    def _short_socket_path(self):
        if len(os.fsencode(self._socket_path())) <= _SOCKET_PATH_BYTES_MAX:
            return self._socket_path()
        # The path is too long for a Unix socket, so refer to the directory by a file descriptor.
        # The descriptor is never closed. A redis-py client may outlive the node, and would connect
        # to another directory if the descriptor's number were reused.
        if self._dir_descriptor is None:
            self._dir_descriptor = os.open(os.path.dirname(self._socket_path()), os.O_PATH)
        return f"/proc/self/fd/{self._dir_descriptor}/redis.sock"

    def _remove_temporary_dir(self):
        if self._temporary_dir and self._process == os.getpid():
            shutil.rmtree(self._temporary_dir, ignore_errors=True)

    def _release(self):
        _open_nodes.discard(self)
        self._hit_path.cache_clear()
        self._remove_temporary_dir()
        log, self._log = self._log, None
        if log is not None:
            log.close()
