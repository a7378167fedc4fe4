// with_node_redis.js RESP PASSWORD SENTINEL-PORT...; see real_clients_test.py.
const assert = require("node:assert/strict");
const { EventEmitter, once } = require("node:events");
const { setTimeout } = require("node:timers/promises");
const { createSentinel } = require("redis");

async function main(resp, password, ...ports) {
  const master = createSentinel({
    name: "s6l",
    RESP: Number(resp),
    sentinelRootNodes: ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })),
    nodeClientOptions: { password },
    sentinelClientOptions: { password },
  });
  master.on("error", (error) => console.error(error.message));
  await master.connect();
  const news = new EventEmitter();
  await master.subscribe("news", (text) => news.emit("message", text));

  async function round(number) {
    assert.deepEqual(await master.multi().incr("rounds").get("rounds").exec(),
                     [number, `${number}`]);
    assert.equal(await master.eval("return 2 * redis.call('get', KEYS[1])", { keys: ["rounds"] }),
                 2 * number);
    assert.equal(await master.set("rounds", "0", { condition: "NX" }), null);
    assert.deepEqual(await master.mGet(["rounds", "none"]), [`${number}`, null]);
    assert.ok((await master.wait(1, 0)) > 0);
    // After the failover it subscribes again by itself.
    const message = once(news, "message");
    while ((await master.pubSubChannels()).length === 0) await setTimeout(5);
    await master.publish("news", `${number}`);
    assert.deepEqual(await message, [`${number}`]);
  }

  await round(1);
  console.log("ready");
  await once(process.stdin.resume(), "end");
  await round(2);
  await master.close();
}

main(...process.argv.slice(2));
