// with_bullmq.js produce|work; see job_queues_test.py.
const { appendFileSync } = require("node:fs");
const { createInterface } = require("node:readline");
const { setTimeout } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const { LEDGER, PASSWORD, SENTINEL_PORTS } = process.env;
const connection = {
  name: "s6l",
  sentinels: SENTINEL_PORTS.split(" ").map((port) => ({ host: "127.0.0.1", port: Number(port) })),
  password: PASSWORD,
  sentinelPassword: PASSWORD,
  maxRetriesPerRequest: null,
};
const report = (error) => console.error(error.message);

async function produce() {
  const queue = new Queue("jobs", { connection }).on("error", report);
  for await (const line of createInterface({ input: process.stdin })) {
    // Delayed and prioritized jobs wait in sorted sets, the others in a list.
    const options = [{ delay: 10 }, { priority: 1 }][line % 10];
    while (!(await queue.add("record", line, options).catch(report))) await setTimeout(200);
    console.log(line);
  }
  await queue.close();
}

function work() {
  // A job whose reply was lost is queued again when its lock has expired.
  const options = { connection, lockDuration: 2000, stalledInterval: 500, maxStalledCount: 1000 };
  new Worker("jobs", async (job) => appendFileSync(LEDGER, `${job.data}\n`), options)
    .on("error", report);
}

({ produce, work })[process.argv[2]]();
