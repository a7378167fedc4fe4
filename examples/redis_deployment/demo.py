"""Starts the three hosts of this folder, uses them, and kills the master.

    demo.py VIGIL-SERVER
"""

import subprocess
import sys
import time

from client import connect_to_redis_sentinel
from deployment import HERE, PASSWORD, Deployment, all_found, all_vote, redis_cli, until, wipe


def show(port, command):
    print(f"$ redis-cli -p {port} {command}")
    print(redis_cli(port, f"auth {PASSWORD}", command).removeprefix("OK\n"))


def main(deployment):
    servers, sentinels = deployment.add_hosts()
    for process in servers + sentinels:
        print("$ vigil-server", *process.start().command[1:])
    until(lambda: all_vote(servers))
    for sentinel in sentinels:
        until(lambda: all_found(sentinel.ready(), "s6l", replicas=2, sentinels=3))
    print()
    show(sentinels[1].port, "info sentinel")

    ports = [sentinel.port for sentinel in sentinels]
    print("$ python3 client.py", PASSWORD, *ports, flush=True)
    subprocess.run([sys.executable, HERE / "client.py", PASSWORD, *map(str, ports)], check=True)

    master = connect_to_redis_sentinel(PASSWORD, ports)
    master.set("before", "the crash")
    master.wait(2, 0)
    events = sentinels[1].redis.pubsub(ignore_subscribe_messages=True)
    events.psubscribe("*")
    print(f"\nThe host of the master (port {servers[0].port}) loses its memory and its disk.")
    began = time.monotonic()
    servers[0].stop()
    sentinels[0].stop()
    until(lambda: master.set("after", "the crash"))
    print(f"The client's next write succeeded after {(time.monotonic() - began) * 1000:.0f} ms.")
    name = None
    while name != "+switch-master":
        event = until(events.get_message)
        name = event["channel"]
        print("   ", name, event["data"])

    print("\nIt returns, empty, with the same files.\n")
    wipe(servers[0].folder)
    servers[0].start()
    sentinels[0].start()
    until(lambda: servers[0].redis.get("after") and all_found(sentinels[0], "s6l", 2, 3))
    show(sentinels[0].port, "info sentinel")
    show(servers[0].port, "mget my_key before after")


if __name__ == "__main__":
    with Deployment(sys.argv[1]) as running:
        try:
            main(running)
        except Exception:
            print(running.logs(), file=sys.stderr)
            raise
