import { setImmediate } from "node:timers/promises";
import {
  confStateOf,
  type ErrorCode,
  membersOf,
  newEntry,
  type NodeId,
  RaftError,
} from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { describe, expect, test } from "vitest";
import { decodeStoreCommand, encodeStoreCommand, type Step } from "../src/format/command.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { decodeNumbers, encodeNumbers, encodeQuestion } from "../src/format/question.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { StoreMember } from "../src/member/member.ts";
import { historyDefault, storeFormat, ttlMsMax } from "../src/model/limits.ts";
import type { Operation } from "../src/model/operations.ts";

// Coincidences that a whole group seldom meets with: here the test plays the replica and the other members.

const id = "0000000000000001";
const upgrade: Step = { kind: "upgrade", limits: historyDefault, format: storeFormat };
const grant: Step = { kind: "grant", id, ttlMs: 1000 };
const put = (key: string): Operation => ({ kind: "put", key, value: "" });
const write = (operation: Operation): Step => ({ kind: "write", operation });

class Stage {
  readonly clock = new ManualClock();
  readonly member = new StoreMember({ clock: this.clock, tuning: { watchQueueCountMax: 2 } });
  readonly node = {
    id: 1,
    role: "follower",
    term: 1,
    leader: 2,
    confState: confStateOf([1, 2, 3]),
    confIndex: 0,
  };
  readonly proposed: string[] = [];
  /** What another member answers. */
  answer: (node: NodeId) => number | ErrorCode = () => "unavailable";
  /** What happens while the member makes sure that its state is current. */
  onRead: () => unknown = () => {};
  /** What happens before a proposal is applied. */
  onPropose: (bytes: Uint8Array) => Promise<void> | void = () => {};
  #listener: (event: { kind: string }) => void = () => {};
  #index = 0;

  constructor(...steps: readonly Step[]) {
    const { node } = this;
    const { companion } = this.member;
    const members = () =>
      membersOf(node.confState).map((each) => ({ id: each, incarnation: "known" }));
    const replica = {
      subscribe: (listener: (event: { kind: string }) => void) => (this.#listener = listener),
      status: () => ({ memory: {}, last: { index: 0 } }),
      members: { list: () => ({ index: node.confIndex, members: members() }) },
      read: async () => this.onRead(),
      propose: async (bytes: Uint8Array) => {
        await this.onPropose(bytes);
        const command = decodeStoreCommand(bytes);
        if (command.kind === "steps") this.proposed.push(...command.steps.map(({ kind }) => kind));
        this.apply(bytes);
      },
    };
    const ask = async (to: NodeId, request: Uint8Array): Promise<Uint8Array> => {
      if (to === node.id) return companion.answer(request);
      const answer = this.answer(to);
      if (typeof answer === "string") throw new RaftError(answer, "");
      return encodeNumbers([answer]);
    };
    this.apply(...steps);
    companion.start({ replica, node, ask, reserveBytes: 0 } as never);
  }

  apply(...commands: readonly (Step | Uint8Array)[]): void {
    for (const command of commands) {
      const data = command instanceof Uint8Array ? command : encodeStoreCommand([command]);
      this.member.machine.applyNow([
        newEntry({ term: this.node.term, index: ++this.#index }, "command", data),
      ]);
    }
  }

  become(change: Partial<Stage["node"]>): void {
    Object.assign(this.node, change);
    this.#listener({ kind: "role-changed" });
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 50) {
      this.clock.advance(50);
      await setImmediate();
    }
  }

  /** What the member answers about the lease; nothing if it fails. */
  async asked(kind: "renew" | "note" | "age"): Promise<number[]> {
    return this.member.companion
      .answer(encodeQuestion({ kind, ids: [id] }))
      .then(decodeNumbers, () => []);
  }
}

const leading = { role: "leader", leader: 1, term: 2 };
const changed = { confState: confStateOf([1, 2, 3, 4]), confIndex: 9 };
type Variation = readonly [string, (stage: Stage) => unknown];

function timeOut(): never {
  throw new RaftError("deadline_exceeded", "", { outcome: "unknown" });
}

function replaceWhileNoted(stage: Stage): void {
  stage.answer = () => {
    stage.onRead = timeOut;
    return 0;
  };
}

test.each<Variation>([
  ["another is elected before the notes arrive", replaceWhileNoted],
  ["no majority notes it", (stage) => (stage.answer = () => "unavailable")],
  [
    "the leader is deposed",
    (stage) => (stage.onRead = () => stage.become({ role: "follower", term: 3 })),
  ],
  ["the members change", (stage) => (stage.onRead = () => stage.become(changed))],
  [
    "the old voters miss it",
    (stage) => stage.become({ confState: { ...confStateOf([1, 2]), votersOutgoing: [1, 3] } }),
  ],
])("a renewal is not acknowledged if %s", async (_, twist) => {
  const stage = new Stage(upgrade, grant);
  stage.become(leading);
  stage.answer = (node) => (node === 2 ? 0 : "unavailable");
  expect(await stage.asked("renew")).toHaveLength(1);
  twist(stage);
  expect(await stage.asked("renew")).toEqual([]);
});

test("a renewal finds a lease over whose expiry is committed meanwhile", async () => {
  const stage = new Stage(upgrade, grant);
  stage.become(leading);
  stage.answer = () => 0;
  // A new leader has other reasons to read.
  await stage.pass(100);
  stage.onRead = () => stage.apply({ kind: "expire", id, serial: 1, term: 2 });
  expect(await stage.asked("renew")).toEqual([0]);
});

test("a follower counts the age of a lease from its last note", async () => {
  const stage = new Stage(upgrade, grant);
  await stage.pass(100);
  await stage.asked("note");
  await stage.pass(50);
  expect(await stage.asked("age")).toEqual([50]);
});

test("an expiry with an unknown outcome stops renewals for that term, and no longer", async () => {
  const askAgain = [1];
  const stage = new Stage(upgrade, grant);
  stage.become(leading);
  stage.answer = () => 0;
  stage.onPropose = timeOut;
  await stage.pass(1100);
  expect(await stage.asked("renew")).toEqual(askAgain);
  await stage.pass(200);
  expect(await stage.asked("renew")).toEqual(askAgain);
  stage.onPropose = () => {};
  stage.become({ term: 4 });
  await stage.pass(200);
  expect(stage.proposed).toEqual([]);
});

describe("a new leader", () => {
  async function proposedAfter(twist: Variation[1]): Promise<readonly string[]> {
    const stage = new Stage(upgrade, grant);
    await stage.pass(900);
    stage.answer = () => stage.clock.now();
    twist(stage);
    stage.become(leading);
    await stage.pass(400);
    return stage.proposed;
  }

  /** It has applied its log only after the lease is due. */
  function changeWhileCatchingUp(stage: Stage): void {
    const applied = new Promise<void>((resolve) => void stage.clock.setTimer(200, resolve));
    const caughtUp = applied.then(() => stage.become(changed));
    stage.onRead = () => caughtUp;
  }

  test("ends a lease on time if a majority has heard of no renewal", async () => {
    expect(await proposedAfter(() => {})).toEqual(["expire"]);
  });

  test.each<Variation>([
    [
      "another has heard of a renewal",
      (stage) => (stage.answer = (node) => (node === 2 ? 200 : "unavailable")),
    ],
    ["the voters are new", (stage) => stage.become(changed)],
    ["its log has new voters", changeWhileCatchingUp],
  ])("lets a lease last if %s", async (_, twist) => {
    expect(await proposedAfter(twist)).toEqual([]);
  });
});

test("a member that does not know a lease yet says that it may just have been renewed", async () => {
  const stage = new Stage(upgrade);
  await stage.pass(100);
  expect(await stage.asked("age")).toEqual([0]);
});

test("the age of a lease in a snapshot counts from its arrival", async () => {
  const source = new StoreMachine();
  source.applyNow([
    { term: 1, index: 1, kind: "command", data: encodeStoreCommand([upgrade, grant]) },
  ]);
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* source.snapshots.save();
  }
  const stage = new Stage(upgrade, grant);
  await stage.pass(100);
  await stage.member.machine.snapshots.restore(chunks());
  await stage.pass(500);
  const [ageMs] = await stage.asked("age");
  expect(ageMs).toBeLessThanOrEqual(500);
});

test("an expiry counts only for its own grant, in its own term", () => {
  const stage = new Stage(upgrade, grant, { kind: "revoke", id }, grant);
  stage.become({ term: 2 });
  stage.apply(
    { kind: "expire", id, serial: 1, term: 2 },
    { kind: "expire", id, serial: 2, term: 1 },
  );
  expect(stage.member.status().leaseCount).toBe(1);
  stage.apply({ kind: "expire", id, serial: 2, term: 2 });
  expect(stage.member.status().leaseCount).toBe(0);
});

describe("an expiring key", () => {
  const expiring = (key: string, ttlMs: number): Step =>
    write({ kind: "put", key, value: "", ttlMs });

  test("is not ended by a clock that a new leader sets before it has caught up", async () => {
    const stage = new Stage(upgrade);
    const applyAt = (ageMs: number, step: Step): void => {
      const checkpoint = { ageMs, wallMs: 0, boot: 0, uptimeMs: 0 };
      const reading: Step = { kind: "clock", term: stage.node.term, epoch: 0, checkpoint };
      stage.apply(encodeStoreCommand([reading, step]));
    };
    applyAt(0, expiring("a", 60_000));
    await stage.pass(5000);
    // The leader in between could not tell that those five seconds had passed.
    const applied = new Promise<void>((resolve) => void stage.clock.setTimer(200, resolve));
    const caughtUp = applied.then(() => applyAt(100, expiring("b", 1000)));
    stage.onRead = () => caughtUp;
    stage.answer = () => 0;
    stage.become(leading);
    await stage.pass(1150);
    expect(stage.member.machine.keyCount).toBe(2);
    await stage.pass(150);
    expect(stage.member.machine.keyCount).toBe(1);
  });

  test("that is undated in a snapshot counts from its arrival", async () => {
    const source = new StoreMachine();
    const data = encodeStoreCommand([upgrade, expiring("a", 1000)]);
    source.applyNow([{ term: 1, index: 1, kind: "command", data }]);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield* source.snapshots.save();
    }
    const stage = new Stage(upgrade);
    await stage.member.machine.snapshots.restore(chunks());
    stage.answer = () => 0;
    stage.become(leading);
    await stage.pass(950);
    expect(stage.member.machine.keyCount).toBe(1);
    await stage.pass(150);
    expect(stage.member.machine.keyCount).toBe(0);
  });
});

describe("a checkpoint", () => {
  const checkpoint = { ageMs: 0, wallMs: 0, boot: 0, uptimeMs: 0 };
  const checkpointIn = (stage: Stage) => stage.member.machine.view?.leases.get(id)?.checkpoint;

  test("counts only for its own grant, in its own term", () => {
    const stage = new Stage(upgrade, grant, { kind: "revoke", id }, grant);
    stage.apply(
      { kind: "checkpoint", id, serial: 1, term: 1, checkpoint },
      { kind: "checkpoint", id, serial: 2, term: 2, checkpoint },
    );
    expect(checkpointIn(stage)).toBeUndefined();
    stage.apply({ kind: "checkpoint", id, serial: 2, term: 1, checkpoint });
    expect(checkpointIn(stage)).toEqual(checkpoint);
  });

  test("that is on its way is cleared before a renewal is acknowledged", async () => {
    const stage = new Stage(upgrade);
    stage.answer = () => 0;
    stage.become(leading);
    stage.onPropose = () => {
      stage.onPropose = () => {};
      return new Promise((resolve) => void stage.clock.setTimer(200, resolve));
    };
    stage.apply({ kind: "grant", id, ttlMs: 5000 });
    await stage.pass(100);
    const renewal = stage.asked("renew").then(() => [...stage.proposed]);
    await stage.pass(200);
    expect(await renewal).toEqual(["checkpoint", "renewed"]);
  });

  test("that cannot be cleared keeps a renewal from being acknowledged", async () => {
    const stage = new Stage(upgrade, grant, {
      kind: "checkpoint",
      id,
      serial: 1,
      term: 1,
      checkpoint,
    });
    stage.answer = () => 0;
    stage.become(leading);
    stage.onPropose = timeOut;
    expect(await stage.asked("renew")).toEqual([]);
  });
});

test("a time to live has a limit", () => {
  expect(() => encodeStoreCommand([{ kind: "grant", id, ttlMs: ttlMsMax + 1 }])).toThrow("ttlMs");
});

describe("the format", () => {
  const plain = encodePlainCommand({ kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(1) });

  async function formatAfter(twist: Variation[1]): Promise<number> {
    const stage = new Stage();
    stage.answer = (node) => (node === 2 ? 2 : "unavailable");
    twist(stage);
    stage.become(leading);
    await stage.pass(100);
    return stage.member.machine.format;
  }

  function growWhileAsked(stage: Stage): void {
    stage.answer = (node) => {
      Object.assign(stage.node, changed);
      return node === 4 ? 1 : 2;
    };
  }

  function deposeWhileAsked(stage: Stage): void {
    stage.answer = () => {
      Object.assign(stage.node, { role: "follower", term: 3 });
      return 2;
    };
  }

  function addOldLearner(stage: Stage): void {
    stage.node.confState = { ...stage.node.confState, learners: [4] };
    stage.answer = (node) => (node === 4 ? 1 : 2);
  }

  test("of a new store is switched by a majority", async () => {
    expect(await formatAfter(() => {})).toBe(2);
  });

  test.each<Variation>([
    ["no majority answers", (stage) => (stage.answer = () => "unavailable")],
    ["an absent member may have keys", (stage) => stage.apply(plain)],
    ["the leader has yet to apply keys", (stage) => (stage.onRead = () => stage.apply(plain))],
    [
      "a member is too old to be asked",
      (stage) => (stage.answer = (node) => (node === 2 ? 2 : "unknown_message")),
    ],
    ["a member is added meanwhile", growWhileAsked],
    ["the leader is deposed meanwhile", deposeWhileAsked],
    ["a learner says no", addOldLearner],
    [
      "a member is slow to answer",
      (stage) => (stage.answer = (node) => (node === 2 ? 2 : "deadline_exceeded")),
    ],
  ])("stays if %s", async (_, twist) => {
    expect(await formatAfter(twist)).toBe(1);
  });

  test("must be switched before its commands take effect", () => {
    expect(new Stage(write(put("a"))).member.status().keyCount).toBe(0);
  });

  test("is not switched by a follower", async () => {
    const stage = new Stage();
    stage.answer = () => 2;
    await stage.pass(100);
    expect(stage.proposed).toEqual([]);
  });

  test("is switched only once", () => {
    expect(new Stage(upgrade, write(put("a")), upgrade).member.status().revision).toBe(2);
  });
});

test("a nested comparison does not see the writes before it", () => {
  const transaction = { kind: "transaction", comparisons: [], failure: [] } as const;
  const comparisons = [{ key: "a", target: "version", is: "=", operand: 0 }] as const;
  const success = [put("a"), { ...transaction, comparisons, success: [put("b")] }];
  expect(new Stage(upgrade, write({ ...transaction, success })).member.status().keyCount).toBe(2);
});

test("a compaction leaves nothing of a deleted key", () => {
  const stage = new Stage(upgrade, write(put("a")), write({ kind: "delete", key: "a" }));
  stage.apply(write(put("b")), { kind: "compact", revision: 4 });
  expect(stage.member.machine.view?.keys.get("a")).toBeUndefined();
});

test("a renewal that has yet to leave ends with the member", async () => {
  const { member, clock } = new Stage(upgrade, grant);
  const renewal = member.renew(id).catch((error: unknown) => error);
  member.companion.stop();
  await setImmediate();
  expect(clock.timerCount).toBe(0);
  expect(await renewal).toMatchObject({ code: "closed" });
});

test("a local read needs no leader", async () => {
  const stage = new Stage(upgrade);
  stage.onRead = () => expect.unreachable();
  expect(await stage.member.range({ key: "a" }, { consistency: "local" })).toMatchObject({
    revision: 1,
  });
});

test("a watch says nothing of what it filters out, and queues no more than its limit", async () => {
  const stage = new Stage(upgrade, write(put("a")));
  const watch = await stage.member.watch({ key: "a", only: "put" });
  await watch.next();
  stage.apply(write({ kind: "delete", key: "a" }));
  const next = watch.next();
  stage.apply(write(put("a")), write(put("a")), write(put("a")));
  expect((await next)?.changes).toHaveLength(2);
  // The third change was not queued, so only the history has it.
  stage.apply(write(put("b")), write(put("b")), { kind: "compact", revision: 8 });
  await expect(watch.next()).rejects.toMatchObject({ code: "compacted" });
});
