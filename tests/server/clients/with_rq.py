"""with_rq.py produce|work; see job_queues_test.py."""

import os
import sys
import time

import redis.sentinel
import rq


def record(number):
    with open(os.environ["LEDGER"], "a", encoding="ascii") as ledger:
        print(number, file=ledger)


def enqueue(queue, number):
    while True:
        try:
            return queue.enqueue("with_rq.record", number)
        except redis.RedisError as error:
            print(error, file=sys.stderr)
            time.sleep(0.2)


def main():
    login = {"password": os.environ["PASSWORD"]}
    sentinels = [("127.0.0.1", int(port)) for port in os.environ["SENTINEL_PORTS"].split()]
    master = redis.sentinel.Sentinel(sentinels, sentinel_kwargs=login).master_for("s6l", **login)
    queue = rq.Queue(connection=master)
    if sys.argv[1] == "work":
        rq.SimpleWorker([queue], connection=master).work(logging_level="WARNING")
    else:
        for line in sys.stdin:
            enqueue(queue, int(line))
            print(int(line), flush=True)


if __name__ == "__main__":
    main()
