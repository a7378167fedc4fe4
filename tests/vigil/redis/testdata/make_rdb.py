#!/usr/bin/python3
"""Has a real server write the file of its version into this folder.

    make_rdb.py redis-7.2 /path/to/redis-server

The limits of the compact encodings are lowered, so that a small file has all encodings.
"""

import contextlib
import pathlib
import subprocess
import sys
import tempfile
import time

import redis

HERE = pathlib.Path(__file__).resolve().parent
FUTURE = 8_000_000_000_000
# One of each size in which an integer or a string can be packed.
ITEMS = ["0", "12", "-100", "-4000", "30000", "-8000000", "2000000000", "-9223372036854775808",
         "007", "text", "m" * 70, "l" * 5000, "x" * 16378, "last"]

COMMON = [
    *(f"set string{i} {item}" for i, item in enumerate(ITEMS)), "set empty ",
    f"pexpireat string1 {FUTURE}", "pfadd visitors a b c",
    "rpush list " + " ".join(ITEMS), f"pexpireat list {FUTURE + 1}",
    "sadd set16 1 -2", "sadd set32 1 -70000", "sadd set64 1 5000000000", "sadd small_set a 1",
    "sadd set " + " ".join(ITEMS),
    "zadd small_zset 1 a -0.1 b inf c", "zadd zset 1 a 1e300 b -inf c 4 d 5 5",
    "hset small_hash a 1 2 b", "hset hash " + " ".join(ITEMS),
    *(f"xadd stream {i}-{9 - i} a {i} b text" for i in range(1, 7)), "xadd stream 9000000000-0 c d",
    "xgroup create stream workers 0", "xgroup create stream late $",
    "xreadgroup group workers ann count 3 streams stream >",
    "xclaim stream workers bob 0 3-6 time 1000 retrycount 7",
    "xgroup createconsumer stream workers idle", "xdel stream 2-7", "xtrim stream maxlen 5",
    "xadd wide_stream 1-1 " + " ".join(ITEMS),
    "xgroup create empty_stream workers 0 mkstream",
    "set elsewhere 1", "move elsewhere 1"]

# In database 2, as far as the server has these commands.
NEWER = [
    "hset small_fields a 1 b 2 c 3", "hset fields a 1 b 2 c 3 d 4 e 5",
    *(f"hpexpireat {key} {FUTURE + i} fields 1 {field}"
      for key in ("small_fields", "fields") for i, field in enumerate("ab")),
    "xadd released 1-1 a 1", "xgroup create released g 0", "xreadgroup group g c streams released >",
    "xnack released g fail ids 1 1-1", "xadd released idmp producer message * a 2",
    "arset array 0 text 1 3.5", "vadd vectors values 2 1 2 a",
    "function load #!lua\tname=library\nredis.register_function('f',function()end)"]


def fill(client):
    for line in COMMON:
        client.execute_command(*line.split(" "))


def main(name, program):
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "socket")
        server = subprocess.Popen(
            [program, "--port", "0", "--unixsocket", path, "--dir", folder, "--logfile", "log",
             "--hash-max-ziplist-entries", "4", "--zset-max-ziplist-entries", "4",
             "--stream-node-max-entries", "4", "--list-compress-depth", "1",
             "--maxmemory-policy", "allkeys-lru" if "valkey" in name else "allkeys-lfu"])
        while not path.exists():
            time.sleep(0.1)
        fill(redis.Redis(unix_socket_path=str(path)))
        client = redis.Redis(unix_socket_path=str(path), db=2)
        for line in NEWER:
            with contextlib.suppress(redis.ResponseError):
                client.execute_command(*line.split(" "))
        client.shutdown(save=True)
        server.wait()
        (HERE / f"{name}.rdb").write_bytes(pathlib.Path(folder, "dump.rdb").read_bytes())


if __name__ == "__main__":
    main(*sys.argv[1:])
