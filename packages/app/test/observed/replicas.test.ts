// `metricsOf` for each kind of replica that the published `startReplica` starts.
import type { Replica } from "@quorate/runtime";
import { Registry } from "prom-client";
import { expect, test } from "vitest";
import { newText } from "../../../forming/test/world.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { metricsOf, replicated } from "../../src/index.ts";
import { addOwn, patiently, startOwn } from "../own-replicas.ts";
import { seriesIn } from "./series.ts";

/** The replica to measure, and a function that writes one command to its group. */
type Started = readonly [Replica<never, unknown>, () => Promise<unknown>];

const kinds: Readonly<Record<string, () => Promise<Started>>> = {
  async "a replica over bytes"() {
    const { replica } = await startOwn();
    return [replica, () => replica.propose("a", patiently)];
  },
  async "a replica of typed state"() {
    const counter = replicated({
      initial: () => ({ count: 0 }),
      commands: { add: (state) => ++state.count },
    });
    const { replica } = await startOwn({ stateMachine: counter });
    return [replica, () => counter.on(replica as never, patiently).add()];
  },
  async "an instance"() {
    const [listen = ""] = await freeAddresses(1);
    const place = { discover: [listen], listen, expect: 1, insecure: true };
    const { replica } = await startOwn({ ...place, stateMachine: newText() });
    return [replica, () => replica.propose("a", patiently)];
  },
  async "a witness"() {
    const first = await startOwn();
    await addOwn(first, 2);
    const { replica } = await addOwn(first, 3, { witness: true });
    return [replica, () => first.replica.propose("a", patiently)];
  },
};

test.for(Object.entries(kinds))("%s is measured until it is closed", async ([, start]) => {
  const [replica, write] = await start();
  const registry = new Registry();
  metricsOf(replica, { registry });
  const read = async () => seriesIn(await registry.metrics());
  await write();
  await until("a write to the log is counted", async () => {
    return ((await read())["quorate_disk_sync_seconds_count"] ?? 0) > 0;
  });
  const series = await read();
  expect(series).toMatchObject({ 'quorate_state{state="running"}': 1 });
  expect(Object.keys(series).filter((name) => /^quorate_(store|call|job)/.test(name))).toEqual([]);

  await replica.close();
  const last = await read();
  expect(last["quorate_log_written_bytes_total"]).toBeGreaterThan(0);
  expect(last).not.toHaveProperty("quorate_leader");
});
