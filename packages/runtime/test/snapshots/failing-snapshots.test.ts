// @module-tag long
import { explain, StopSignal } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { DurableLedger, Ledger } from "../ledger.ts";

type Place = "save" | "iterator" | "appliedIndex" | "pin" | "chunks" | "release";

/** A ledger that calls `fault` in one of its snapshot functions. */
function faulty(place: Place, fault: () => Promise<void> | undefined): Ledger | DurableLedger {
  const at = (here: Place) => (here === place ? fault() : undefined);
  async function* after(here: Place, chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) {
    yield* chunks;
    await at(here);
  }
  if (place === "save" || place === "iterator") {
    const ledger = new Ledger();
    const sound = { ...ledger.snapshots };
    ledger.snapshots.save = () => {
      void at("save");
      return after("iterator", sound.save());
    };
    return ledger;
  }
  const ledger = new DurableLedger();
  const sound = { ...ledger.snapshots };
  ledger.snapshots.appliedIndex = async () => {
    await at("appliedIndex");
    return sound.appliedIndex();
  };
  ledger.snapshots.pin = async () => {
    await at("pin");
    const pinned = await sound.pin();
    return {
      chunks: () => after("chunks", pinned.chunks()),
      release: () => pinned.release().then(() => at("release")),
    };
  };
  return ledger;
}

/** A group of one that has written a command, and keeps no entry that a snapshot covers. */
async function alone(stateMachine: Ledger | DurableLedger) {
  const cluster = new Cluster(1, { snapshotTailCount: 0, snapshotStallMs: 2000 });
  const leader = await cluster.start(1, undefined, { stateMachine });
  await cluster.untilLed();
  await cluster.write(leader, "first");
  const join = async (own: { readonly stateMachine?: DurableLedger }): Promise<Member> => {
    await cluster.done(leader.replica.snapshot());
    await cluster.done(leader.replica.members.add({ id: 2, address: "", as: "learner" }));
    return cluster.start(2, undefined, { voters: [], join: true, ...own });
  };
  return { cluster, leader, join };
}

/** A leader that runs into a fault at `place`, until `heal` is called. */
async function afflicted(place: Place, how: "throws" | "hangs") {
  const fault = vi.fn<() => Promise<void> | undefined>();
  const machine = faulty(place, fault);
  const { cluster, leader, join } = await alone(machine);
  let end = (): void => {};
  fault.mockClear().mockImplementation(() => {
    if (how === "throws") throw new Error("out of luck");
    return new Promise((resolve) => (end = resolve));
  });
  if (["pin", "chunks", "release"].includes(place)) {
    await join({ stateMachine: new DurableLedger() });
  } else leader.replica.snapshot().catch(() => {});
  const heal = (): void => {
    fault.mockReturnValue(undefined);
    end();
  };
  return { cluster, leader, machine, fault, heal };
}

function said({ replica }: Member): string {
  const findings = explain(replica.status()).filter(({ code }) => code === "snapshot_failing");
  return findings.map(({ message }) => message).join("\n");
}

test.each<[Place, string, number]>(
  sampled(
    [
      ["save", "take a snapshot", 5],
      ["iterator", "take a snapshot", 5],
      ["appliedIndex", "take a snapshot", 5],
      ["pin", "send a snapshot to node 2", 5],
      ["chunks", "send a snapshot to node 2", 5],
      ["release", "release a pinned state", 1],
    ],
    2,
  ),
)("%s throws: attempts back off, and a finding names the error", async (place, action, count) => {
  const { cluster, leader, fault, heal } = await afflicted(place, "throws");
  await cluster.run(20_000);
  expect(fault).toHaveBeenCalledTimes(count);
  expect(said(leader)).toMatch(new RegExp(`^Node 1 cannot ${action}: .*out of luck.*$`));
  await cluster.write(leader, "second");
  heal();
  await cluster.until(() => said(leader) === "");
  expect(leader.replica.status().snapshotIndex).toBeGreaterThan(0);
  for (const member of cluster.nodes) {
    expect(await cluster.read(member)).toEqual(["first", "second"]);
  }
  await cluster.close();
});

const hanging: Place[] = ["iterator", "appliedIndex", "pin", "chunks", "release"];

test.each(hanging)("%s hangs: a finding names it until it returns", async (place) => {
  const { cluster, leader, fault, heal } = await afflicted(place, "hangs");
  await cluster.run(1000);
  expect(said(leader)).toBe("");
  await cluster.run(4000);
  // An entry that waits behind `pin` is a finding of its own.
  const findings = explain(leader.replica.status()).map(({ message }) => message);
  if (place === "pin") expect(findings.join()).toMatch(/`pin`|call of pin/);
  else expect(said(leader)).toContain(`\`${place === "iterator" ? "save" : place}\``);
  expect(fault).toHaveBeenCalledOnce();
  heal();
  await cluster.run(1000);
  expect(explain(leader.replica.status())).toEqual([]);
  for (const member of cluster.nodes) expect(await cluster.read(member)).toEqual(["first"]);
  await cluster.close();
});

test.each(hanging)("%s hangs: close ends, and a late return does no harm", async (place) => {
  const { cluster, leader, machine, fault, heal } = await afflicted(place, "hangs");
  await cluster.until(() => fault.mock.calls.length > 0);
  const closing = new Watched(leader.replica.close());
  await cluster.run(9000);
  expect(closing.code).toBe("pending");
  await cluster.run(1100);
  expect([closing.code, leader.disk.openFileCount]).toEqual(["resolved", 0]);
  const { operationCount } = leader.memory;
  heal();
  await cluster.run(100);
  expect(leader.memory.operationCount).toBe(operationCount);
  expect(machine).not.toHaveProperty("pinnedCount", 1);
  await cluster.close();
});

test.each([
  [0, "`appliedIndex` to reach"],
  [Number.NaN, "appliedIndex must give an index: got NaN"],
])("an appliedIndex that stays %d keeps the log, and is reported", async (index, words) => {
  const machine = new DurableLedger();
  const { cluster, leader } = await alone(machine);
  machine.snapshots.appliedIndex = async () => index;
  leader.replica.snapshot().catch(() => {});
  await cluster.run(21_000);
  expect(said(leader)).toContain(words);
  expect(leader.replica.status().firstIndex).toBe(1);
  await cluster.close();
});

test("the signal ends a start whose appliedIndex hangs", async () => {
  const cluster = new Cluster(1);
  const signal = new StopSignal();
  const stateMachine = faulty("appliedIndex", () => new Promise(() => {}));
  const starting = new Watched(cluster.start(1, undefined, { stateMachine, signal }));
  await cluster.run(100);
  signal.abort();
  await cluster.run(100);
  expect(starting.code).toBe("aborted");
});

test("both sides report a snapshot that is refused, until the receiver is removed", async () => {
  const { cluster, leader, join } = await alone(new Ledger());
  const joiner = await join({});
  await cluster.run(5000);
  expect(said(leader)).toMatch(/send a snapshot to node 2.*cannot be restored/);
  expect(said(joiner)).toMatch(/receive a snapshot.*cannot be restored/);
  await cluster.done(leader.replica.members.remove(2));
  expect(said(leader)).toBe("");
  // The hub keeps the connection of a removed node for a moment.
  await cluster.run(5000);
  await cluster.close();
});
