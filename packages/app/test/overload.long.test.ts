import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

/**
 * Holds a lock, and makes as many puts as it can for 15 s without waiting for them. Each put returns the
 * previous value, and so takes an entry of its own, which costs the member far more than the application.
 */
const script = `
  import { setImmediate as nextTurn } from "node:timers/promises";
  import { openStore } from ${JSON.stringify(new URL("../../../dist/index.mjs", import.meta.url))};
  const store = await openStore({ dataDir: process.argv[1], thread: true });
  const counts = { applied: 0, refused: 0, unknown: 0, misordered: 0 };
  let count = 0;
  const put = (value) =>
    store.put("key", value, { previous: true }).then(
      ({ previous }) => counts[previous?.value > value ? "misordered" : "applied"]++,
      ({ outcome }) => counts[outcome === "unknown" ? "unknown" : "refused"]++,
    );
  await store.withLock("lock", async () => {
    for (const endsAt = performance.now() + 15_000; performance.now() < endsAt; await nextTurn()) {
      for (let at = 0; at < 1000; at++) put(++count);
    }
    await store.get("key");
  });
  await store.withLock("lock", () => store.put("after", 1));
  await store.close();
  console.log(JSON.stringify(counts));`;

test("a flood of puts is served in order or refused, and costs no lock", async () => {
  const processes = testProcesses();
  const flags = ["--max-old-space-size=1500", "--input-type=module"];
  const program = processes.node([...flags, "-e", script, processes.directory()]);
  // The store also prints a warning of the overload.
  const counts = JSON.parse(await program.printed(/^\{.*\}$/m)) as Record<
    "applied" | "refused" | "unknown" | "misordered",
    number
  >;
  expect(counts.refused).toBeGreaterThan(0);
  expect(counts.applied).toBeGreaterThan(50 * counts.unknown);
  expect(counts.misordered).toBe(0);
});
