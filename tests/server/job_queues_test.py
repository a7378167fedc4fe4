"""Job frameworks, unchanged, run 1,000 jobs while the master's host is killed.

    job_queues_test.py VIGIL-SERVER [Class[.test] ...]

DebianQueues needs `.ci/setup integration`, NpmQueues `.ci/setup slow` and `.ci/setup slow_tools`.

A producer reads numbers, enqueues a job for each until it is accepted, and prints the number.
(A new master answers NOREPLICAS until a replica follows it, because of min-replicas-to-write.)
A worker runs one job at a time, which appends its number to the file $LEDGER. Both find the
master by $SENTINEL_PORTS and $PASSWORD.
"""

import os
import subprocess
import sys

from real_clients_test import CLIENTS, TOOLS, Clients
from server_fixture import main
from deployment import PASSWORD, until

JOBS = range(1000)
PATIENCE = 300  # seconds


class Queues(Clients):
    is_strict = True

    def run_jobs(self, producer_command, worker_command, may_lose):
        ledger = self.deployment.root / "ledger"
        ledger.touch()
        os.environ.update(LEDGER=str(ledger), PASSWORD=PASSWORD,
                          SENTINEL_PORTS=" ".join(str(port) for _, port in self.addresses))
        worker = self.tool(self.deployment.free_port(), *worker_command)
        producer = self.enterContext(subprocess.Popen(
            ["timeout", str(PATIENCE), *producer_command], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(producer.terminate)

        def submit(jobs):
            print(*jobs, sep="\n", file=producer.stdin, flush=True)

        def await_accepted(jobs):
            for job in jobs:
                self.assertEqual(producer.stdout.readline(), f"{job}\n")

        def missing():
            """Also the supervisor of the worker, which may end when its connection breaks."""
            if not worker.child or worker.child.poll() is not None:
                worker.start()
            return set(map(str, JOBS)) - set(ledger.read_text().split())

        # The master dies with a long queue, while the producer and the worker are busy.
        submit(JOBS[:600])
        await_accepted(JOBS[:600])
        until(lambda: len(missing()) <= 900, PATIENCE)
        submit(JOBS[600:-1])
        await_accepted(JOBS[600:650])
        self.servers[0].stop()
        self.sentinels[0].stop()
        await_accepted(JOBS[650:-1])
        try:
            until(lambda: len(missing()) <= may_lose + 1, PATIENCE)
            # The last job comes when the queue is empty, or nearly.
            submit(JOBS[-1:])
            await_accepted(JOBS[-1:])
            until(lambda: str(JOBS[-1]) not in missing() and len(missing()) <= may_lose, PATIENCE)
        except TimeoutError:
            self.fail(f"these jobs were accepted, and did not run: {sorted(missing())}")


class DebianQueues(Queues):
    """These take a job by BRPOP or BLPOP. If the connection breaks before the reply arrives, or
    before the worker has noted the job in Redis, they lose that one job, with any server."""

    def run_python(self, script):
        program = [sys.executable, "-B", CLIENTS / script]
        self.run_jobs([*program, "produce"], [*program, "work"], may_lose=1)

    def test_celery(self):
        self.run_python("with_celery.py")

    def test_rq(self):
        self.run_python("with_rq.py")

    def test_sidekiq(self):
        script = CLIENTS / "with_sidekiq.rb"
        self.run_jobs(["ruby", script], ["sidekiq", "-c", "1", "-r", script], may_lose=1)


class NpmQueues(Queues):
    def test_bullmq(self):
        os.environ["NODE_PATH"] = str(TOOLS / "node_modules")
        program = ["node", CLIENTS / "with_bullmq.js"]
        self.run_jobs([*program, "produce"], [*program, "work"], may_lose=0)


if __name__ == "__main__":
    main()
