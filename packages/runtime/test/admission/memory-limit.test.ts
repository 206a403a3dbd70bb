import type { Entry } from "@quorate/core";
import {
  exactlyOnce,
  explain,
  type MemorySnapshots,
  type StateMachine,
  subcodeOf,
} from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterOptions, type Member, type Watched } from "../cluster.ts";
import { bytesOf, textOf } from "../journal.ts";
import { LastCommand } from "../last-command.ts";

const memoryBytesMax = 100_000;
const value = "v".repeat(1000);

/** Keeps texts, until a command that begins with "-" removes as many as it has characters. */
class TextStore implements StateMachine<unknown, readonly string[]> {
  texts: string[] = [];
  readonly snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => this.texts.map(bytesOf),
    restore: async (chunks) => {
      let text = "";
      for await (const chunk of chunks) text += textOf(chunk);
      this.texts = text.match(/.{1,1000}/g) ?? [];
    },
  };

  apply(entries: readonly Entry[]): readonly Uint8Array[] {
    for (const { data } of entries) {
      const text = textOf(data);
      if (text.startsWith("-")) this.texts.splice(0, text.length);
      else this.texts.push(text);
    }
    return entries.map(() => new Uint8Array(0));
  }

  query(): readonly string[] {
    return this.texts;
  }
}

/** One that says how large it is, and what makes it smaller. */
class ScaledTextStore extends TextStore {
  memoryBytes(): number {
    return this.texts.join("").length;
  }

  frees(command: Uint8Array): boolean {
    return textOf(command).startsWith("-");
  }
}

/** Writes until that is refused; returns the refusal. */
async function fill(cluster: Cluster, member: Member): Promise<Watched<unknown>> {
  for (let number = 0; number < 200; number++) {
    const call = cluster.propose(member, value);
    await cluster.until(() => call.isSettled);
    if (call.code !== "resolved") return call;
    // A snapshot may be under way, after which the log is short again.
    await cluster.run(100);
  }
  return expect.unreachable("there is no memory left by now");
}

async function alone(machine: TextStore, options: ClusterOptions = {}) {
  const cluster = new Cluster(1, { memoryBytesMax, stateMachine: machine, ...options });
  const member = await cluster.start(1);
  await cluster.untilLed();
  return { cluster, member };
}

test.each([
  ["by itself", (machine: TextStore) => machine],
  ["with sessions", (machine: TextStore) => exactlyOnce(machine)],
])("a state machine may have a size that means something else, %s", async (_, wrap) => {
  const machine = Object.assign(new TextStore(), { size: 0 });
  const { cluster, member } = await alone(machine, { stateMachine: wrap(machine) });
  await cluster.write(member, "a");
  expect(await cluster.read(member)).toEqual(["a"]);
  await cluster.close();
});

test("a refusal for lack of memory has its subcode at the leader and at a follower", async () => {
  const cluster = await Cluster.ready(3, { memoryBytesMax: 20_000 });
  for (const member of [cluster.leader, ...cluster.followers]) {
    expect(subcodeOf((await fill(cluster, member)).error)).toBe("no_memory");
  }
  await cluster.close();
});

test("at its limit a replica refuses what needs memory, and nothing else", async () => {
  const machine = new ScaledTextStore();
  const { cluster, member } = await alone(machine);
  const { error } = await fill(cluster, member);
  expect([error.code, error.outcome]).toEqual(["busy", "not-applied"]);
  expect(error.message).toMatch(/no memory for this command: .* the limit is 100000; delete/);
  const { stateBytes, logBytes, bytesMax } = member.replica.status().memory;
  expect(stateBytes).toBe(machine.texts.length * value.length);
  // Most of it is the state, although a usual log would keep much more.
  expect(stateBytes).toBeGreaterThan(0.7 * memoryBytesMax);
  expect(stateBytes + logBytes).toBeLessThanOrEqual(memoryBytesMax);
  expect(bytesMax).toBe(memoryBytesMax);
  expect(explain(member.replica.status()).map(({ code }) => code)).toEqual(["memory_low"]);

  expect(await cluster.read(member)).toHaveLength(machine.texts.length);
  await cluster.write(member, "-".repeat(50));
  await cluster.write(member, value);
  await cluster.until(() => explain(member.replica.status()).length === 0);
  await cluster.close();
});

test("a state machine that does not tell its size is as large as its snapshots", async () => {
  const { cluster, member } = await alone(new TextStore());
  await fill(cluster, member);
  const { stateBytes } = member.replica.status().memory;
  const bytes = (await cluster.read(member)).join("").length;
  expect(stateBytes).toBeGreaterThanOrEqual(bytes);
  expect(stateBytes).toBeLessThan(1.2 * bytes);
  // Nobody can tell that it would make the state smaller.
  const refused = cluster.propose(member, "-".repeat(value.length));
  await cluster.settle();
  expect(refused.code).toBe("busy");
  await cluster.close();
});

test("small commands that leave the state small never use up the memory", async () => {
  const options = { memoryBytesMax, segmentBytes: 65_536, stateMachine: new LastCommand() };
  const cluster = new Cluster(1, options);
  const member = await cluster.start(1);
  await cluster.untilLed();
  for (let round = 0; round < 20; round++) {
    const calls = Array.from({ length: 50 }, () => cluster.propose(member, "x"));
    await cluster.until(() => calls.every(({ isSettled }) => isSettled));
    expect(new Set(calls.map(({ code }) => code))).toEqual(new Set(["resolved"]));
    // A snapshot may be under way, after which the log is short again.
    await cluster.run(100);
  }
  // The file in which the log begins holds much more of it.
  const memory = await cluster.crash(1);
  const restarted = await cluster.start(1, memory, { stateMachine: new LastCommand() });
  expect(restarted.replica.status().memory.logBytes).toBeLessThan(memoryBytesMax / 2);
  await cluster.close();
});

test("a log that takes the last of the memory is shortened, so that writes go on", async () => {
  const machine = new LastCommand();
  machine.stateBytes = 0.7 * memoryBytesMax;
  const cluster = new Cluster(1, { memoryBytesMax, stateMachine: machine });
  const member = await cluster.start(1);
  await cluster.untilLed();
  for (let count = 0; count < 100; count++) await cluster.write(member, value);
  await cluster.close();
});

/** Three replicas whose state has `stateBytes`. The disk of the returned follower makes no progress. */
async function withSlowFollower(stateBytes: number) {
  const cluster = new Cluster(3, { memoryBytesMax });
  for (const id of cluster.voters) {
    const stateMachine = Object.assign(new LastCommand(), { stateBytes });
    await cluster.start(id, undefined, { stateMachine });
  }
  await cluster.untilLed();
  const slow = cluster.followers[0] ?? expect.unreachable();
  slow.disk.holdsSyncs = true;
  const write = async (text: string): Promise<string> => {
    const calls = Array.from({ length: 5 }, () => cluster.propose(cluster.leader, text));
    await cluster.until(() => calls.every(({ isSettled }) => isSettled));
    await cluster.run(100);
    return calls.at(-1)?.code ?? expect.unreachable();
  };
  return { cluster, slow, write };
}

longTest("a slow follower does not make the log of small commands use up the memory", async () => {
  const { cluster, write } = await withSlowFollower(0);
  for (let round = 0; round < 100; round++) expect(await write("x")).toBe("resolved");
  await cluster.close();
});

test("what a slow follower needed of the log is dropped once it has it", async () => {
  const { cluster, slow, write } = await withSlowFollower(0.76 * memoryBytesMax);
  const text = value.slice(0, 240);
  for (let round = 0; (await write(text)) === "resolved"; round++) expect(round).toBeLessThan(50);
  // A snapshot covers all of it by now, but the log is still there for the follower.
  await cluster.run(1000);
  const [hasty, patient] = [500, 20_000].map((ms) => cluster.propose(cluster.leader, value, ms));
  await cluster.run(1000);
  expect(hasty?.error.message).toContain("the log is kept for a follower that is behind");
  expect(patient?.code).toBe("pending");
  slow.disk.release();
  await cluster.until(() => patient?.isSettled === true);
  expect(patient?.code).toBe("resolved");
  await cluster.close();
});

test("a replica that is told that the process has no memory left refuses commands until it has", async () => {
  let isFull = false;
  const { cluster, member } = await alone(new ScaledTextStore(), { isMemoryFull: () => isFull });
  await cluster.write(member, value);
  isFull = true;
  await cluster.run(200);
  // It may only be garbage.
  const delayed = cluster.propose(member, value);
  await cluster.run(200);
  isFull = false;
  await cluster.until(() => delayed.isSettled);
  expect(delayed.code).toBe("resolved");
  isFull = true;
  await cluster.run(1200);
  const refused = cluster.propose(member, value);
  await cluster.settle();
  expect(refused.error.message).toContain("the process has next to none left");
  expect(explain(member.replica.status())[0]).toMatchObject({
    code: "memory_low",
    severity: "error",
  });
  await cluster.write(member, "-");
  isFull = false;
  await cluster.run(200);
  await cluster.write(member, value);
  await cluster.close();
});

test("a replica at its limit starts again with all that it acknowledged, and little of its log", async () => {
  const { cluster, member } = await alone(new ScaledTextStore(), { segmentBytes: 65_536 });
  await fill(cluster, member);
  const { length } = await cluster.read(member);
  const again = new ScaledTextStore();
  const memory = await cluster.crash(1);
  const restarted = await cluster.start(1, memory, { stateMachine: again });
  await cluster.untilLed();
  expect(await cluster.read(restarted)).toHaveLength(length);
  // The file in which the log begins holds much more of it.
  expect(restarted.replica.status().memory.logBytes).toBeLessThan(memoryBytesMax / 3);
  await cluster.write(restarted, "-".repeat(50));
  await cluster.write(restarted, value);
  await cluster.close();
});

test("a leader without memory refuses what others forward, and they pass that on", async () => {
  const cluster = await Cluster.ready(3, { memoryBytesMax: 20_000 });
  const [follower] = cluster.followers;
  if (follower === undefined) return expect.unreachable();
  const refusal = await fill(cluster, follower);
  expect(refusal.code).toBe("busy");
  expect(refusal.error.message).toContain("give the state machine snapshots");
  await cluster.close();
});
