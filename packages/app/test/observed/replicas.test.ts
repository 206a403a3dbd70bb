// `metricsOf` for each kind of replica that the published `startReplica` starts.
import { Registry } from "@prometheus-io/client";
import type { Replica } from "@quorate/runtime";
import { expect, test } from "vitest";
import { newText } from "../../../forming/test/world.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { metricsOf, replicated } from "../../src/index.ts";
import { addOwn, type OwnReplica, patiently, startOwn } from "../own-replicas.ts";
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

/** Each starts a replica, and makes it stop by itself in the state that it names. */
const stopped: Readonly<Record<string, () => Promise<readonly [OwnReplica, string]>>> = {
  async "a member that has failed"() {
    const own = await startOwn();
    own.machine.apply = () => fail();
    await expect(own.replica.propose("a", patiently)).rejects.toThrow();
    return [own, "failed"];
  },
  async "an instance that has failed"() {
    const [listen = ""] = await freeAddresses(1);
    const place = { discover: [listen], listen, expect: 1, insecure: true };
    const stateMachine = newText();
    const own = await startOwn({ ...place, stateMachine });
    stateMachine.apply = () => fail();
    await expect(own.replica.propose("a", patiently)).rejects.toThrow();
    return [own, "failed"];
  },
  async "a member that was removed"() {
    const first = await startOwn();
    const second = await addOwn(first, 2);
    await first.replica.members.remove(2, patiently);
    return [second, "removed"];
  },
};

function fail(): never {
  throw new Error("a bug");
}

test.for(Object.entries(stopped))("%s shows that until it is closed", async ([, stop]) => {
  const [{ replica }, state] = await stop();
  const registry = new Registry();
  metricsOf(replica, { registry });
  const read = async () => seriesIn(await registry.metrics());
  const trouble = `quorate_state{state="${state}"}`;
  await until("the replica has stopped", () => replica.status().state === state);
  expect(await read()).toMatchObject({ [trouble]: 1 });

  await replica.close();
  metricsOf((await startOwn()).replica, { registry });
  expect(await read()).toMatchObject({ [trouble]: 0, 'quorate_state{state="running"}': 1 });
});
