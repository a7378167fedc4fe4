// with_ioredis.js plain|detector PASSWORD SENTINEL-PORT...; see real_clients_test.py.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const Redis = require("ioredis");

async function main(mode, password, ...ports) {
  const options = {
    name: "s6l",
    sentinels: ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })),
    password,
    sentinelPassword: password,
    maxRetriesPerRequest: null,
    failoverDetector: mode === "detector",
  };
  const master = new Redis(options);
  const subscriber = new Redis(options);
  const replica = new Redis({ ...options, role: "slave" });
  for (const client of [master, subscriber, replica]) {
    client.on("error", (error) => console.error(error.message));
  }
  master.defineCommand("twice", {
    numberOfKeys: 1,
    lua: "return 2 * redis.call('get', KEYS[1])",
  });
  await subscriber.subscribe("news");

  async function round(number) {
    assert.deepEqual(await master.multi().incr("rounds").get("rounds").exec(),
                     [[null, number], [null, `${number}`]]);
    assert.equal(await master.twice("rounds"), 2 * number);
    const bytes = Buffer.from([0, 255, 13, 10, number]);
    await master.pipeline().set("bytes", bytes, "EX", 1000).wait(1, 0).exec();
    while (!(await replica.getBuffer("bytes"))?.equals(bytes));
    assert.deepEqual((await master.scanStream().toArray()).flat().sort(), ["bytes", "rounds"]);
    // After the failover it subscribes again by itself.
    const message = once(subscriber, "message");
    while ((await master.pubsub("NUMSUB", "news"))[1] === 0);
    await master.publish("news", number);
    assert.deepEqual(await message, ["news", `${number}`]);
  }

  await round(1);
  console.log("ready");
  await once(process.stdin.resume(), "end");
  await round(2);
  await Promise.all([master.quit(), subscriber.quit(), replica.quit()]);
  // QUIT leaves the detector's connections to the sentinels open.
  for (const client of [master, subscriber, replica]) client.disconnect();
}

main(...process.argv.slice(2));
