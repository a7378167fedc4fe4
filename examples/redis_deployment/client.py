"""An application that finds its master through the sentinels.

    client.py PASSWORD SENTINEL-PORT...
"""

import sys

import redis.sentinel


def connect_to_redis_sentinel(password, ports):
    sentinel = redis.sentinel.Sentinel([("localhost", port) for port in ports],
                                       sentinel_kwargs={"password": password})
    return sentinel.master_for("s6l", password=password)


if __name__ == "__main__":
    master = connect_to_redis_sentinel(sys.argv[1], [int(port) for port in sys.argv[2:]])
    master.set("my_key", "my_value")
    print(master.get("my_key").decode())
