import { confStateOf, newEntry, RaftError } from "@quorate/core";
import { encodeSessionCommand } from "@quorate/runtime";
import {
  CompactedError,
  encodePlainCommand,
  encodePlainResult,
  encodeStoreCommand,
  type KeyValue,
  prefixRange,
  type RawChange,
  type Step,
} from "@quorate/store";
import { beforeEach, describe, expect, test } from "vitest";
import { GroupShadow } from "../../checkers/group-shadow.ts";
import { ReferenceStore } from "../model/reference-store.ts";
import type { Called } from "./call.ts";
import { FastestClock } from "./fastest-clock.ts";
import { FormatChecker } from "./format.ts";
import { LeaseChecker } from "./leases.ts";
import { checkPlainCall } from "./plain.ts";
import { checkLeaseList, checkRange, checkScan, statesFor } from "./reads.ts";
import { checkStatus } from "./status.ts";
import { WallSpread } from "./wall-spread.ts";
import { WatchChecker } from "./watches.ts";
import { WriteChecker } from "./writes.ts";

const limits = { countMax: 100, bytesMax: 100_000 };
const id = "0000000000000001";
const all = prefixRange("");
let nowMs: number;
let reference: ReferenceStore;
let leases: LeaseChecker;

beforeEach(() => {
  nowMs = 0;
  reference = new ReferenceStore(() => ({ worldMs: nowMs, fastestMs: nowMs }));
  leases = new LeaseChecker(reference);
  commit({ kind: "upgrade", limits });
});

/** Gives each step an entry of its own, so that the first puts have their indexes as revisions. */
function commit(step: Step): void {
  const index = reference.steps.length + 1;
  const command = encodeStoreCommand([step]);
  const once = { kind: "once", stamp: 0, ttlMs: 1, key: Uint8Array.of(index), command } as const;
  const data = step.kind === "upgrade" ? command : encodeSessionCommand(once);
  for (const each of reference.take(newEntry({ term: 1, index }, "command", data))) {
    leases.stepped(each);
  }
}

const call = (): Called => ({ ...reference.now(), place: reference.steps.length });
const put = (key: string): Step => ({ kind: "write", operation: { kind: "put", key, value: "v" } });
const pageOf = (revision: number, ...entries: KeyValue[]) => ({
  revision,
  entries,
  more: false,
  count: undefined,
});

function entryOf(key: string, index: number): KeyValue {
  return {
    key,
    value: "v",
    createRevision: index,
    modRevision: index,
    version: 1,
    lease: "",
    index,
  };
}

describe("a read", () => {
  test("may miss a write only if it began before, or asks for no more", () => {
    const early = call();
    commit(put("a"));
    nowMs = 10;
    const local = { consistency: "local" } as const;
    checkRange(statesFor(reference, early, {}), all, pageOf(1));
    checkRange(statesFor(reference, call(), local), all, pageOf(1));
    for (const options of [{}, { ...local, atLeast: 2 }, { ...local, stalenessMsMax: 9 }]) {
      expect(() => checkRange(statesFor(reference, call(), options), all, pageOf(1))).toThrow(
        "I18",
      );
    }
  });

  test("is refused only below the compacted revision", () => {
    commit(put("a"));
    commit({ kind: "compact", revision: 2 });
    const error = new CompactedError(2);
    checkRange([reference.state], { ...all, revision: 1 }, error);
    expect(() => checkRange([reference.state], { ...all, revision: 2 }, error)).toThrow("I18");
  });

  test("in pages has one revision", () => {
    commit(put("a"));
    commit(put("b"));
    const scan = (revision: number): void => {
      checkScan(reference.statesSince(0), all, [
        pageOf(revision, entryOf("a", 2)),
        pageOf(revision, entryOf("b", 3)),
      ]);
    };
    scan(3);
    expect(() => scan(2)).toThrow("I18");
  });

  test("of format 1 finds what was there at its index", () => {
    commit(put("a"));
    const read = { number: 1, call: { kind: "read", query: { key: Uint8Array.of(97) } } } as const;
    const miss = (index: number): void => {
      checkPlainCall(reference, {
        ...read,
        ending: { kind: "answered", index, answer: undefined },
      });
    };
    miss(1);
    expect(() => miss(2)).toThrow("I18");
  });

  test("of the status has the figures of the model", () => {
    const format = { used: 2, newest: 2, waitsFor: [] };
    const counts = { keyCount: 0, leaseCount: 0, watchCount: 0, compactedRevision: 0 };
    const status = { ...counts, format, revision: 1, history: { ...limits, count: 0, bytes: 0 } };
    checkStatus(1, status, reference.state);
    expect(() => checkStatus(1, { ...status, revision: 0 }, reference.state)).toThrow("I18");
  });
});

test("a write of format 1 is told its revision", () => {
  const command = encodePlainCommand({
    kind: "put",
    key: Uint8Array.of(1),
    value: Uint8Array.of(1),
  });
  reference.take(newEntry({ term: 1, index: 2 }, "command", command));
  const tell = (revision: number): void => {
    const result = encodePlainResult({ kind: "applied", previousIndex: 0, revision });
    checkPlainCall(reference, {
      number: 1,
      call: { kind: "write", command },
      ending: { kind: "applied", index: 2, result },
    });
  };
  tell(2);
  expect(() => tell(3)).toThrow("I18");
});

test("the reference store refuses a command that cannot be read", () => {
  const entry = newEntry({ term: 1, index: 2 }, "command", Uint8Array.of(1));
  expect(() => reference.take(entry)).toThrow("malformed");
});

describe("WriteChecker", () => {
  const written = {
    revision: 2,
    index: 2,
    isReplay: false,
    result: { kind: "put", previous: undefined },
  } as const;

  test("wants the model's result, from a step of the write's own during its call", () => {
    const check = new WriteChecker(reference);
    const [one, other] = [check.called(put("a")), check.called(put("a"))];
    commit(put("a"));
    expect(() => check.ended(check.called(put("a")), written)).toThrow("no such write");
    expect(() => check.ended(one, { ...written, revision: 3 })).toThrow("I18");
    check.ended(one, written);
    expect(() => check.ended(other, written)).toThrow("no such write");
  });

  test("wants a repetition to be called one", () => {
    const check = new WriteChecker(reference);
    const write = check.called(put("a"), "key");
    commit(put("a"));
    check.ended(write, written);
    check.ended(check.called(put("a"), "key"), { ...written, isReplay: true });
    expect(() => check.ended(check.called(put("a"), "key"), written)).toThrow("is not told so");
  });

  test("lets attempts whose outcomes are unknown be applied once", () => {
    const check = new WriteChecker(reference);
    check.called(put("a"), "key");
    check.called(put("a"), "key");
    commit(put("a"));
    check.finish();
    commit(put("a"));
    expect(() => check.finish()).toThrow("I17");
  });

  test("finds a write that was said not to be applied, and a refusal that is not true", () => {
    const check = new WriteChecker(reference);
    check.ended(check.called(put("a")), new RaftError("unavailable", ""));
    commit(put("a"));
    expect(() => check.finish()).toThrow("I17");
    expect(() => check.ended(check.called(put("a")), new RaftError("key_not_found", ""))).toThrow(
      "I18",
    );
  });
});

describe("WatchChecker", () => {
  const a: RawChange = { kind: "put", entry: entryOf("a", 2), previous: undefined };
  const b: RawChange = { ...a, entry: entryOf("b", 3) };
  let check: WatchChecker;
  const report = (revision: number, ...changes: RawChange[]): void => {
    check.reported({ changes, revision, isCurrent: false }, 0);
  };

  beforeEach(() => {
    check = new WatchChecker(reference, call(), all, 1);
    commit(put("a"));
    commit(put("b"));
  });

  test("finds changes that are missing, out of order or repeated", () => {
    expect(() => report(3, b)).toThrow("I19");
    expect(() => report(3, b, a)).toThrow("I19");
    report(2, a);
    expect(() => report(3, a, b)).toThrow("I19");
  });

  test("finds a batch without news", () => {
    expect(() => report(1)).toThrow("says nothing");
  });

  test("finds a revision that is divided", () => {
    report(3, a, b);
    commit({ kind: "write", operation: { kind: "delete", ...all } });
    const gone = ["a", "b"].map((key): RawChange => {
      return {
        ...a,
        kind: "delete",
        entry: { ...entryOf(key, 4), value: "", createRevision: 0, version: 0 },
      };
    });
    for (const revision of [3, 4]) {
      expect(() => report(revision, ...gone.slice(0, 1))).toThrow("I19");
    }
    report(4, ...gone);
  });

  test("finds progress that is ahead or goes back, and a stale beginning", () => {
    expect(() => check.progressed(2)).toThrow("I19");
    expect(() => check.reported({ changes: [a], revision: 2, isCurrent: true }, 3)).toThrow(
      "current",
    );
    report(3, a, b);
    expect(() => check.progressed(4)).toThrow("does not exist");
    expect(() => check.progressed(2)).toThrow("goes back");
    expect(() => new WatchChecker(reference, call(), all, 2)).toThrow("not current");
  });

  test("believes in a compaction only if the next changes are gone", () => {
    commit({ kind: "compact", revision: 2 });
    for (const revision of [2, 3]) expect(() => check.compacted(revision)).toThrow("I19");
    commit({ kind: "compact", revision: 3 });
    check.compacted(3);
  });
});

describe("LeaseChecker", () => {
  const expireAt = (ms: number): void => {
    nowMs = ms;
    commit({ kind: "expire", id, serial: 1, term: 1 });
  };

  beforeEach(() => {
    commit({ kind: "grant", id, ttlMs: 100 });
    leases.assured(call(), id, 100);
    nowMs = 50;
  });

  test("finds a lease that expires early, or is said to be over", () => {
    expect(() => leases.assured(call(), id, 0)).toThrow("said to be over");
    expect(() => expireAt(99)).toThrow("1.000 ms early");
  });

  test("counts from the call of a renewal, however late that is acknowledged", () => {
    const renewal = call();
    expireAt(100);
    expect(() => leases.assured(renewal, id, 100)).toThrow("50.000 ms early");
    expect(() => leases.assured(call(), id, 100)).toThrow("no such lease");
  });

  test("finds wrong keys of a lease, and a wrong list of leases", () => {
    const state = { ttlMs: 100, leftMs: 50, keys: [] };
    leases.seen(call(), id, true, state);
    expect(() => leases.seen(call(), id, true, { ...state, keys: ["a"] })).toThrow("I18");
    expect(() => checkLeaseList([reference.state], { after: "", limit: 1 }, [])).toThrow("I18");
  });
});

describe("LeaseChecker, of a key with a time to live of 100 ms", () => {
  /** Ends the key at `ms`, under a leader of `term`, while the times of day differ by `spreadMs`. */
  function endAt(ms: number, term: number, spreadMs: number): void {
    leases = new LeaseChecker(reference, { ms: spreadMs });
    const take = (inTerm: number, step: Step): void => {
      const checkpoint = { ageMs: 0, wallMs: 0, boot: 0, uptimeMs: 0 };
      const data = encodeStoreCommand([
        { kind: "clock", term: inTerm, epoch: 0, checkpoint },
        step,
      ]);
      const entry = newEntry({ term: inTerm, index: reference.steps.length + 1 }, "command", data);
      for (const each of reference.take(entry)) leases.stepped(each);
    };
    commit({ kind: "upgrade", limits, format: 4 });
    const called = call();
    take(1, { kind: "write", operation: { kind: "put", key: "a", value: "", ttlMs: 100 } });
    leases.assured(called, reference.state.leases[0]?.id ?? "", 100);
    nowMs = ms;
    take(term, { kind: "expire-keys", untilMs: 100, countMax: 1 });
  }

  test("lets no time of day shorten it under the same leader", () => {
    expect(() => endAt(99, 1, 5000)).toThrow("1.000 ms early");
  });

  test("lets a new leader take off as much as the times of day differ", () => {
    endAt(90, 2, 10);
    expect(reference.state.keys).toEqual([]);
  });

  test("lets a new leader take off no more", () => {
    expect(() => endAt(89, 2, 10)).toThrow("1.000 ms early");
  });

  test("loses nothing to terms without a leader", () => {
    expect(() => endAt(89, 5, 10)).toThrow("1.000 ms early");
  });
});

test("WallSpread counts a time of day that was set only if that of a majority was", () => {
  const walls = new WallSpread();
  walls.noteQuorum(2);
  walls.note(1, 5, 0);
  walls.note(2, 9000, 9000);
  walls.note(3, -7000, -7000);
  expect(walls.ms).toBe(5);
  walls.note(1, 4005, 4000);
  expect(walls.ms).toBe(4005);
});

test("FastestClock adds up rates and jumps", () => {
  const world = { now: 0 };
  const clock = new FastestClock(world);
  world.now = 10_000;
  clock.setRate(4000);
  clock.jump(5);
  world.now = 20_000;
  expect(clock.now()).toBe(55);
});

test("FormatChecker wants all to agree who are not excused, and a majority", () => {
  const switchWith = (willing: number[], exemptNodes: number[]): void => {
    const check = new FormatChecker();
    for (const node of willing) check.agrees(node);
    for (const node of exemptNodes) check.exempt(node);
    for (const step of reference.steps) check.stepped(step);
    check.agrees(3);
    check.finish(new GroupShadow(confStateOf([1, 2, 3])));
  };
  switchWith([1, 2], [3]);
  expect(() => switchWith([1, 2], [])).toThrow("node 3 has not agreed");
  expect(() => switchWith([1], [2, 3])).toThrow("node 2 has not agreed");
  reference = new ReferenceStore(reference.now);
  commit(put("a"));
  expect(() => switchWith([1, 2, 3], [])).toThrow("in format 1");
});

test("FormatChecker watches the switch from format 3, and what comes before it", () => {
  const check = (): void => {
    const format = new FormatChecker(3);
    for (const node of [1, 2]) format.agrees(node);
    for (const step of reference.steps) format.stepped(step);
    format.finish(new GroupShadow(confStateOf([1, 2, 3])));
  };
  commit({ kind: "upgrade", limits, format: 3 });
  check();
  commit({ kind: "upgrade", limits, format: 4 });
  expect(check).toThrow("node 3 has not agreed");
  reference = new ReferenceStore(reference.now);
  commit({ kind: "upgrade", limits, format: 3 });
  commit({ kind: "promote", id });
  expect(check).toThrow("a promote at 2, in format 3");
});
