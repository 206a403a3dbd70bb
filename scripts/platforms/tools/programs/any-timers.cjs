// What must work whatever a test runner has done to the timers, before or after the package was loaded.
const assert = require("node:assert/strict");

module.exports = async function scenario({ openStore }, { testGroup }) {
  const store = await openStore({ inMemory: true });
  await store.put("brief", 1, { ttlMs: 20 });
  const watch = store.watch("brief", { only: "delete", fromRevision: 1 });
  assert.equal((await watch.next()).value.key, "brief");
  assert.equal(await store.withLock("x", () => "held"), "held");
  await store.close();

  const group = await testGroup({ workWaitMs: 5 });
  let runCount = 0;
  const endless = () => new Promise(() => void runCount++);
  for (const each of group.stores) each.schedule("0 3 * * *", "job", endless, { overlap: "allow" });
  await group.advance("48h");
  assert.equal(runCount, 2);
  await group.crash(0);
  await group.stores[1].put("key", 1);
  await group.crash(1);
  await assert.rejects(group.stores[2].put("key", 2, { timeoutMs: 100 }), { code: "unavailable" });
  // It is not closed, and must not keep the process alive.
};
