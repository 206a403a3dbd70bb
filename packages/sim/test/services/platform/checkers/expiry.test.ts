import { newEntry } from "@quorate/core";
import { encodeStoreCommand, type Step } from "@quorate/store";
import { beforeEach, describe, expect, test } from "vitest";
import { ReferenceStore } from "../../../../src/whole/store/model/reference-store.ts";
import { Conditions, recoveryMs } from "./conditions.ts";
import { ExpiryChecker } from "./expiry.ts";
import type { MemberState } from "./leadership.ts";

const ttlMs = 30_000;
const confState = {
  voters: [1, 2, 3],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** A group of three whose times of day are wrong by up to 100 ms, and which ends nothing by itself. */
class History {
  nowMs = 0;
  readonly conditions = new Conditions(() => this.nowMs, 100);
  readonly checker = new ExpiryChecker(this.conditions);
  /** The processes of the nodes 1, 2 and 3. */
  names = ["a", "b", "c"];
  apart: readonly string[] = [];
  blocked: readonly string[] = [];
  stopping: readonly string[] = [];
  /** The processes whose time of day was set wrong. */
  wrong: readonly string[] = [];
  readonly #reference = new ReferenceStore(() => ({ worldMs: this.nowMs, fastestMs: this.nowMs }));
  #term = 0;
  #leader = 0;

  elect(name: string): void {
    this.#leader = this.names.indexOf(name) + 1;
    this.checker.led(name, ++this.#term);
  }

  commit(...steps: Step[]): void {
    const id = { term: this.#term, index: this.#reference.steps.length + 1 };
    const entry = newEntry(id, "command", encodeStoreCommand(steps));
    for (const step of this.#reference.take(entry)) this.checker.stepped(step);
  }

  /** Commits `step` after a reading of the group's clock. */
  commitDated(step: Step): void {
    const checkpoint = { ageMs: 0, wallMs: 0, boot: 0, uptimeMs: 0 };
    this.commit({ kind: "clock", term: this.#term, epoch: 0, checkpoint }, step);
  }

  pass(ms: number): void {
    for (let leftMs = ms; leftMs > 0; leftMs -= 100) {
      this.nowMs += 100;
      const members = this.names.map((name, place) => this.#stateOf(name, place + 1));
      this.checker.check(this.#reference.state, members);
    }
  }

  #stateOf(name: string, id: number): MemberState {
    const [term, leader] = [this.#term, this.#leader];
    const role = id === leader ? "leader" : "follower";
    return {
      name,
      status: { id, role, term, leader, confState, confIndex: 0, commitIndex: 0, appliedIndex: 0 },
      isApart: this.apart.includes(name),
      hasRightTime: !this.wrong.includes(name),
      isBlocked: this.blocked.includes(name),
      isWorking: !this.blocked.includes(name) && !this.stopping.includes(name),
    };
  }
}

let history: History;

beforeEach(() => {
  history = new History();
  history.elect("a");
  const limits = { countMax: 100, bytesMax: 10_000 };
  history.commit({ kind: "upgrade", limits });
  history.commit({ kind: "upgrade", limits, format: 4 });
  history.pass(10_000);
});

/** The checker must accept the next `ms`, and then find something late within two seconds. */
function expectDueIn(ms: number): void {
  history.pass(ms);
  expect(() => history.pass(2000)).toThrow("ms late");
}

function expireKey(): void {
  history.commitDated({ kind: "expire-keys", untilMs: ttlMs, countMax: 1 });
}

describe("a key", () => {
  beforeEach(() => {
    history.commitDated({ kind: "write", operation: { kind: "put", key: "k", value: "", ttlMs } });
    history.checker.put("k", history.nowMs, ttlMs);
  });

  test("must end on time under one leader", () => expectDueIn(ttlMs));

  test("must end on time while a minority is cut off", () => {
    history.conditions.beginOutage();
    history.apart = ["c"];
    expectDueIn(ttlMs);
  });

  test("may wait for a leader with a majority, but no longer", () => {
    const end = history.conditions.beginOutage();
    history.apart = ["a"];
    history.pass(2 * ttlMs);
    end(true);
    history.elect("b");
    expectDueIn(0);
  });

  test("must end on time if no suspended member leads", () => {
    history.checker.suspended(["b", "c"], 20_000);
    expectDueIn(ttlMs);
  });

  test("may be late by a suspension if that member leads, but no later", () => {
    history.checker.suspended(["b", "c"], 20_000);
    history.pass(25_000);
    history.elect("b");
    expectDueIn(ttlMs - 25_000 + 20_000);
  });

  test("must end on time under one leader, whatever the time of day", () => {
    history.conditions.beginWrongTime();
    expectDueIn(ttlMs);
  });

  test("must not end early under one leader, whatever the time of day", () => {
    history.conditions.beginWrongTime();
    history.pass(ttlMs - 100);
    expect(expireKey).toThrow("100 ms early");
  });

  test("may end early under a new leader by as much as clocks differ", () => {
    history.elect("b");
    history.pass(ttlMs - 200);
    expect(expireKey).not.toThrow();
  });

  test("must not end earlier than that", () => {
    history.elect("b");
    history.pass(ttlMs - 300);
    expect(expireKey).toThrow("300 ms early");
  });

  test("may end at once under a leader that is elected while the time of day is wrong", () => {
    history.conditions.beginWrongTime();
    history.elect("b");
    expect(expireKey).not.toThrow();
  });

  test("must end on time under a new leader if a majority outvotes a wrong clock", () => {
    history.wrong = ["b"];
    history.pass(10_000);
    history.elect("b");
    expectDueIn(ttlMs - 10_000);
  });

  test("may start again under a leader that is elected while the time is wrong, but must then end", () => {
    history.conditions.beginWrongTime();
    history.pass(10_000);
    history.elect("b");
    expectDueIn(ttlMs + 1000);
  });
});

describe("a lease", () => {
  const id = "1".repeat(16);

  beforeEach(() => {
    history.commit({ kind: "grant", id, ttlMs });
    history.checker.promised(id, history.nowMs + ttlMs);
    history.pass(10_000);
  });

  test("must end on time under one leader, even if the followers restart", () => {
    history.names = ["a", "d", "e"];
    expectDueIn(ttlMs - 10_000);
  });

  test("must keep its remaining time through an election", () => {
    history.names = ["d", "b", "c"];
    history.elect("b");
    expectDueIn(ttlMs - 10_000);
  });

  test("may start again after a restart of all members, but must then end", () => {
    history.names = ["d", "e", "f"];
    history.elect("d");
    expectDueIn(ttlMs);
  });

  test("may count from when a blocked leader gets to a renewal", () => {
    history.blocked = ["a"];
    history.checker.promised(id, history.nowMs + ttlMs);
    history.pass(3000);
    history.blocked = [];
    expectDueIn(ttlMs);
  });

  test("may count from when a blocked follower has sent a renewal on", () => {
    history.blocked = ["c"];
    history.checker.asked(id, "c");
    // A client turns to another member.
    history.checker.asked(id, "b");
    history.pass(20_000);
    history.blocked = [];
    expectDueIn(recoveryMs + 1000 + ttlMs);
  });

  test("must not wait for a blocked follower that was given no renewal", () => {
    history.blocked = ["c"];
    history.checker.asked(id, "b");
    expectDueIn(ttlMs + 1000);
  });

  test("must not wait for a follower that has a renewal and only shuts down", () => {
    history.stopping = ["c"];
    history.checker.asked(id, "c");
    expectDueIn(ttlMs + 1000);
  });

  test("may count from a renewal that was never answered", () => {
    history.checker.asked(id, "b");
    expectDueIn(ttlMs + 1000);
  });
});
