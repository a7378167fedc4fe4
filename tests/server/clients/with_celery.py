"""with_celery.py produce|work; see job_queues_test.py."""

import os
import sys

import celery

PASSWORD = os.environ["PASSWORD"]
app = celery.Celery(broker=";".join(f"sentinel://:{PASSWORD}@127.0.0.1:{port}"
                                    for port in os.environ["SENTINEL_PORTS"].split()))
app.conf.update(
    broker_transport_options={"master_name": "s6l", "sentinel_kwargs": {"password": PASSWORD}},
    task_publish_retry_policy={"max_retries": None, "interval_start": 0.2, "interval_step": 0},
    # A worker of Celery 5.2 may stop consuming after it has reconnected. So it shall end.
    broker_connection_retry=False)


@app.task(name="record")
def record(number):
    with open(os.environ["LEDGER"], "a", encoding="ascii") as ledger:
        print(number, file=ledger)


if sys.argv[1] == "work":
    app.worker_main(["--quiet", "worker", "--pool=solo", "--without-mingle"])
else:
    for line in sys.stdin:
        record.delay(int(line))
        print(int(line), flush=True)
