"""Prints the milliseconds from SIGKILL of a deployment's master to the next write.

    redis_failover.py VIGIL-SERVER-OR-REDIS-SERVER
"""

import pathlib
import sys
import time

sys.path.append(str(pathlib.Path(__file__).parents[3] / "examples/redis_deployment"))
from client import connect_to_redis_sentinel
from deployment import PASSWORD, Deployment, all_found, all_vote, until

with Deployment(sys.argv[1]) as deployment:
    servers, sentinels = deployment.add_hosts()
    for process in servers + sentinels:
        process.start()
    until(lambda: all_vote(servers))
    for sentinel in sentinels:
        until(lambda: all_found(sentinel.ready(), "s6l", replicas=2, sentinels=3))
    master = connect_to_redis_sentinel(PASSWORD, [sentinel.port for sentinel in sentinels])
    until(lambda: master.set("before", "the crash") and master.wait(2, 1000) == 2)
    began = time.monotonic()
    servers[0].stop()
    until(lambda: master.set("after", "the crash"))
    print((time.monotonic() - began) * 1000)
