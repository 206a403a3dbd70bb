import type { Entry } from "@quorate/core";
import {
  encodeSessionCommand,
  exactlyOnce,
  openSession,
  type Session,
  type StateMachine,
} from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, Watched } from "../cluster.ts";
import { bytesOf, Journal, type JournalQuery, textOf } from "../journal.ts";

type Machine = StateMachine<JournalQuery, readonly string[]>;

/** A machine without sessions that fails at every command which is not text, in one of three ways. */
class Strict extends Journal {
  readonly #failing: "throws" | "rejects" | "returns nothing";

  constructor(failing: "throws" | "rejects" | "returns nothing") {
    super();
    this.#failing = failing;
  }

  override apply(entries: readonly Entry[]): ReturnType<Journal["apply"]> {
    if (entries.every(({ data }) => data[0] !== 0xff)) return super.apply(entries);
    if (this.#failing === "throws") throw new SyntaxError("not a command");
    if (this.#failing === "rejects") return Promise.reject(new SyntaxError("not a command"));
    return [undefined] as unknown as Uint8Array[];
  }
}

async function clusterOf(stateMachine: () => Machine): Promise<Cluster> {
  const cluster = new Cluster(3);
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { stateMachine: stateMachine() });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return cluster;
}

async function opening(cluster: Cluster, id = cluster.leader.id): Promise<Watched<Session>> {
  const { replica } = cluster.node(id);
  const call = new Watched(openSession(replica, { clock: cluster.clock }));
  await cluster.until(() => call.isSettled);
  return call;
}

test("where the state machine knows no sessions, none is opened, and nothing is proposed", async () => {
  const machines: Machine[] = [];
  const cluster = await clusterOf(() => {
    const machine = new Strict("throws");
    // Wrapping one without using the result is a likely mistake.
    exactlyOnce(machine);
    machines.push(machine);
    return machine;
  });
  const { last } = cluster.leader.replica.status();
  for (const id of cluster.voters) {
    const { error } = await opening(cluster, id);
    expect([error.code, error.outcome]).toEqual(["unsupported_version", "not-applied"]);
    expect(error.message).toContain("exactlyOnce(stateMachine)");
  }
  const once = {
    kind: "once",
    stamp: 1,
    ttlMs: 1,
    key: bytesOf("k"),
    command: bytesOf("a"),
  } as const;
  const call = new Watched(cluster.leader.replica.propose(encodeSessionCommand(once)));
  await cluster.until(() => call.isSettled);
  expect(call.code).toBe("unsupported_version");

  expect(cluster.leader.replica.status().last).toEqual(last);
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});

test.each(["throws", "rejects", "returns nothing"] as const)(
  "a log in which a session was opened stops no machine that knows none, and %s",
  async (failing) => {
    const cluster = await clusterOf(() => exactlyOnce(new Journal()));
    const before = new Watched(cluster.leader.replica.propose(bytesOf("a")));
    const { value: session } = await opening(cluster);
    const after = new Watched(cluster.leader.replica.propose(bytesOf("b")));
    await cluster.until(() => before.isSettled && after.isSettled);
    expect(session).toBeDefined();

    for (const id of cluster.voters) {
      const left = await cluster.crash(id);
      await cluster.start(id, left, { stateMachine: new Strict(failing) });
    }
    await cluster.untilLed();
    expect(await cluster.write(cluster.leader, "c")).toBe("3:c");
    for (const id of cluster.voters) {
      const read = new Watched(cluster.node(id).replica.read("all"));
      await cluster.until(() => read.isSettled);
      expect(read.value.answer).toEqual(["a", "b", "c"]);
    }
    await cluster.close();
  },
);

test("a command that only a later version of sessions knows stays out of the log", async () => {
  const cluster = await clusterOf(() => exactlyOnce(new Journal()));
  const command = Uint8Array.of(0xff, 0x71, 0x73, 2, 1, 0x61);
  const call = new Watched(cluster.leader.replica.propose(command));
  await cluster.until(() => call.isSettled);
  expect([call.code, call.error.outcome]).toEqual(["invalid_argument", "not-applied"]);

  const plain = encodeSessionCommand({ kind: "plain", command });
  const wrapped = new Watched(cluster.leader.replica.propose(plain));
  await cluster.until(() => wrapped.isSettled);
  expect(textOf(wrapped.value.result)).toBe(`1:${textOf(command)}`);
  await cluster.close();
});

test("a command that the state machine could only throw at stays out of the log", async () => {
  class Checked extends Strict {
    commandFlaw({ length, 0: first }: Uint8Array): string | undefined {
      if (length === 0) throw new RangeError("empty");
      return first === 0xff ? "it is not text" : undefined;
    }
  }
  for (const wrap of [
    (machine: Machine) => machine,
    exactlyOnce<JournalQuery, readonly string[]>,
  ]) {
    const cluster = await clusterOf(() => wrap(new Checked("throws")));
    for (const id of cluster.voters) {
      const { replica } = cluster.node(id);
      const wrong = [Uint8Array.of(0xff), Uint8Array.of()];
      const calls = wrong.map((command) => new Watched(replica.propose(command)));
      await cluster.until(() => calls.every(({ isSettled }) => isSettled));
      expect(calls.map(({ error }) => error.message)).toEqual([
        "invalid_argument: it is not text",
        "invalid_argument: the state machine cannot check the command",
      ]);
    }
    expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
    await cluster.close();
  }
});

test("a state machine may pass its commands on to one that knows sessions", async () => {
  const cluster = await clusterOf(() => {
    const inner = exactlyOnce(new Journal());
    return { apply: (entries) => inner.apply(entries), query: (query) => inner.query(query) };
  });
  const { value: session } = await opening(cluster);
  const call = new Watched(session.propose(bytesOf("a")));
  await cluster.until(() => call.isSettled);
  expect(textOf(call.value.result)).toBe("1:a");
  await cluster.close();
});

test("a state machine with sessions that fails before it looks at one stops, and skips nothing", async () => {
  let failingId = 0;
  let machineCount = 0;
  const cluster = await clusterOf(() => {
    const [id, inner] = [++machineCount, exactlyOnce(new Journal())];
    return {
      apply(entries) {
        if (id === failingId) throw new Error("the database is away");
        return inner.apply(entries);
      },
      query: (query) => inner.query(query),
    };
  });
  await opening(cluster);
  await cluster.run(500);
  failingId = cluster.voters.find((id) => id !== cluster.leader.id) ?? 0;
  await opening(cluster);
  await cluster.run(500);
  const { state, failure } = cluster.node(failingId).replica.status();
  expect(state).toBe("failed");
  expect(failure).toContain("the database is away");
  await cluster.close();
});
