// with_node_redis_4.js PASSWORD SENTINEL-PORT...; see real_clients_test.py.
// Version 4 knows no sentinels, so this follows Redis' guidelines for their clients.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { setTimeout } = require("node:timers/promises");
const { createClient } = require("redis");

async function main(password, ...ports) {
  // Null if nobody listens.
  async function connect(host, port) {
    const reconnectStrategy = () => new Error("no second attempt");
    const client = createClient({ password, socket: { host, port, reconnectStrategy } });
    client.on("error", (error) => console.error(error.message));
    return client.connect().then(() => client, () => null);
  }

  async function findMaster() {
    for (; ; await setTimeout(50)) {
      for (const port of ports) {
        const sentinel = await connect("127.0.0.1", port);
        if (!sentinel) continue;
        const address = await sentinel.sendCommand(["SENTINEL", "get-master-addr-by-name", "s6l"]);
        await sentinel.disconnect();
        const server = await connect(...address);
        if ((await server?.role())?.role === "master") return server;
        await server?.disconnect();
      }
    }
  }

  async function round(number) {
    const master = await findMaster();
    assert.deepEqual(await master.multi().incr("rounds").get("rounds").exec(),
                     [number, `${number}`]);
    assert.equal(await master.set("rounds", "0", { NX: true }), null);
    assert.deepEqual(await master.mGet(["rounds", "none"]), [`${number}`, null]);
    assert.equal(await master.wait(3 - number, 0), 3 - number);
    await master.disconnect();
  }

  await round(1);
  console.log("ready");
  await once(process.stdin.resume(), "end");
  await round(2);
}

main(...process.argv.slice(2));
