// @module-tag long
import { RaftError } from "@quorate/core";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { decodeStoreCommand, encodeStoreCommand, type Step } from "../src/format/command.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { refusalOfPlain } from "../src/format/result.ts";
import { summarizeSnapshot } from "../src/format/summary.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { AccessError } from "../src/model/access-error.ts";
import { type AdminChange, anonymous, type Permission } from "../src/model/admin.ts";
import { endOf, endOfKeys, isInRange } from "../src/model/keys.ts";
import type { Operation } from "../src/model/operations.ts";
import { DrivenMachine, entryOf, put, when } from "./driven-machine.ts";
import { ann, rulesFor, withRoot } from "./users.ts";

const lease = "00000000000000aa";
const plainPut = encodePlainCommand({
  kind: "put",
  key: Uint8Array.of(97),
  value: Uint8Array.of(1),
});
const alarm = { kind: "no-space", member: "1" } as const;

function storeAfter(changes: readonly AdminChange[]): DrivenMachine {
  const store = new DrivenMachine();
  for (const change of changes) store.step({ kind: "administer", change });
  return store;
}

function verdictOn(store: DrivenMachine, step: Step): string {
  try {
    store.step(step);
    return "done";
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    return error instanceof AccessError ? error.flaw : error.code;
  }
}

const write = (operation: Operation, caller = ann): Step => ({ kind: "write", operation, caller });
const administer = (change: AdminChange): Step => ({ kind: "administer", change });

describe("a change of the rules", () => {
  test.each<[AdminChange[], AdminChange, string]>([
    [[], { kind: "enable", secret: "s" }, "no-root-user"],
    [withRoot.slice(0, 1), { kind: "enable", secret: "s" }, "no-root-role"],
    [withRoot, { kind: "add-user", user: "root" }, "user-exists"],
    [withRoot, { kind: "set-password", user: "bob", passwordHash: "" }, "user-not-found"],
    [withRoot, { kind: "grant-role", user: "root", role: "r" }, "role-not-found"],
    [withRoot, { kind: "revoke-role", user: "root", role: "r" }, "role-not-granted"],
    [[{ kind: "add-role", role: "r" }], { kind: "add-role", role: "r" }, "role-exists"],
    [
      rulesFor({ key: "a", end: "c", may: "read" }),
      { kind: "forbid", role: "r0", range: { key: "a" } },
      "permission-not-granted",
    ],
    [rulesFor(), { kind: "delete-user", user: "root" }, "root-needed"],
    [rulesFor(), { kind: "delete-role", role: "root" }, "root-needed"],
    [rulesFor(), { kind: "revoke-role", user: "root", role: "root" }, "root-needed"],
    [[], { kind: "add-user", user: "" }, "invalid_argument"],
    [
      [],
      { kind: "permit", role: "r", permission: { key: "b", end: "a", may: "read" } },
      "invalid_argument",
    ],
  ])("is refused, and leaves no trace: %#", (before, change, verdict) => {
    const store = storeAfter(before);
    const digest = store.machine.digest();
    expect(verdictOn(store, administer(change))).toBe(verdict);
    expect(store.machine.digest()).toEqual(digest);
  });

  test("counts in the revision of the rules if it changes them, and never in that of the keys", () => {
    const store = storeAfter([
      ...rulesFor(),
      ...rulesFor().slice(1, 2),
      { kind: "enable", secret: "t" },
    ]);
    expect(store.view.admin.access).toMatchObject({ revision: 4, secret: "s" });
    store.step(administer({ kind: "disable" }));
    expect(store.view.admin.access).toMatchObject({ revision: 5, secret: "", isEnabled: false });
    expect(store.view.revision).toBe(1);
  });

  test("takes a deleted role from its users, so that a new one of that name is not theirs", () => {
    const permission: Permission = { key: "a", may: "both" };
    const store = storeAfter([
      ...rulesFor(permission),
      { kind: "delete-role", role: "r0" },
      { kind: "add-role", role: "r0" },
      { kind: "permit", role: "r0", permission },
    ]);
    expect(verdictOn(store, write(put("a")))).toBe("denied");
  });

  longTest("is refused beyond the limit, below which a snapshot is restored", async () => {
    const store = new DrivenMachine();
    const note = (place: number): Step =>
      administer({ kind: "note", name: `${place}`, text: "x".repeat(16 * 1024) });
    const verdicts = Array.from({ length: 64 }, (_, place) => verdictOn(store, note(place)));
    expect(verdicts.indexOf("too_large")).toBe(63);
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield* store.machine.snapshots.save();
    };
    const other = new StoreMachine();
    await other.snapshots.restore(chunks());
    expect(other.admin).toEqual(store.machine.admin);
    expect(await summarizeSnapshot(chunks())).toMatchObject({ format: 2, keyCount: 0 });
  });
});

test("the digest covers the rules, and is as ever once a note is gone again", () => {
  const digestOf = (changes: AdminChange[]): string => storeAfter(changes).machine.digest().join();
  const [read, both] = [rulesFor({ key: "a", may: "read" }), rulesFor({ key: "a", may: "both" })];
  expect(digestOf(read)).not.toBe(digestOf(both));
  const notes = ["x", ""].map((text): AdminChange => ({ kind: "note", name: "n", text }));
  expect(digestOf(notes)).toBe(digestOf([]));
});

test("the rules stay in force while a snapshot is read", async () => {
  const { machine } = storeAfter(rulesFor());
  const source = storeAfter(rulesFor()).machine;
  const meanwhile: boolean[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    meanwhile.push(machine.admin.access.isEnabled);
    yield* source.snapshots.save();
  }
  await machine.snapshots.restore(chunks());
  expect(meanwhile).toEqual([true]);
});

test("a step has at most one caller", () => {
  const once = encodeStoreCommand([write(put("a"), anonymous)]);
  const twice = Uint8Array.from([...once.subarray(0, 4), ...once.subarray(1)]);
  expect(decodeStoreCommand(twice)).toEqual({
    kind: "malformed",
    reason: "a step has two callers",
  });
});

describe("a caller", () => {
  const names = ["a", "a\0", "b", "b\0", "c", "d", "\xff"];
  const key = fc.constantFrom(...names);
  const range = fc
    .record({ key, end: fc.constantFrom(undefined, endOfKeys, ...names) })
    .filter((one) => endOf(one) > one.key);
  const may = fc.constantFrom("read", "write", "both");
  const permissions = fc.array(fc.tuple(range, may).map(([one, what]) => ({ ...one, may: what })));
  /** A key of each stretch between the ends that ranges can have. */
  const samples = names.flatMap((name) => [name, `${name}\0`]);
  const permits = (all: Permission[], right: string, keys: string[]): string =>
    keys.every((one) => all.some((it) => [right, "both"].includes(it.may) && isInRange(it, one)))
      ? "done"
      : "denied";

  test("may use a range if the permissions of its roles cover that together", async () => {
    const property = fc.property(permissions, range, (all, asked) => {
      const store = storeAfter(rulesFor(...all));
      const keys = samples.filter((one) => isInRange(asked, one));
      expect(verdictOn(store, write({ kind: "range", ...asked }))).toBe(permits(all, "read", keys));
      expect(verdictOn(store, write({ kind: "delete", ...asked }))).toBe(
        permits(all, "write", keys),
      );
    });
    await fc.assert(property, { numRuns: sized(30, 300) });
  });

  test("may revoke a lease if it may write all its keys", async () => {
    const property = fc.property(permissions, fc.array(key), (all, keys) => {
      const store = storeAfter(rulesFor(...all));
      for (const id of [lease, "00000000000000ab"]) store.step({ kind: "grant", id, ttlMs: 1 });
      store.write(put("\0", "v", "00000000000000ab"));
      for (const one of keys) store.write(put(one, "v", lease));
      const verdict = verdictOn(store, { kind: "revoke", id: lease, caller: ann });
      expect(verdict).toBe(permits(all, "write", keys));
    });
    await fc.assert(property, { numRuns: sized(20, 200) });
  });

  const compares = { key: "w", target: "version", is: "=", operand: 0 } as const;
  test.each<[string, Step, string]>([
    ["put", write(put("w")), "done"],
    [
      "learn what it overwrites",
      write({ kind: "put", key: "w", value: "", previous: true }),
      "denied",
    ],
    ["learn what it deletes", write({ kind: "delete", key: "w", previous: true }), "denied"],
    ["compare what it cannot read", write(when([compares])), "denied"],
    ["write on a branch that does not run", write(when([], [], [when([], [put("x")])])), "denied"],
    ["attach to the lease of others", write(when([], [put("w", "v", lease)])), "denied"],
    ["take a lease", { kind: "grant", id: "00000000000000ab", ttlMs: 1, caller: ann }, "done"],
    ["compact", { kind: "compact", revision: 2, caller: ann }, "denied"],
    ["change the rules", { ...administer({ kind: "disable" }), caller: ann }, "denied"],
    ["be anonymous", write(put("w"), anonymous), "anonymous"],
    ["be anonymous in an empty transaction", write(when([]), anonymous), "anonymous"],
    ["use a login that has lapsed", write(put("w"), { user: "", since: 1 }), "stale-login"],
    ["be unknown", write(put("w"), { user: "bob", since: 0 }), "denied"],
    ["be root", write(put("x"), { user: "root", since: 0 }), "done"],
  ])("that may only write one key, and tries to %s", (_, step, verdict) => {
    const store = storeAfter(rulesFor({ key: "w", may: "write" }));
    store.step({ kind: "grant", id: lease, ttlMs: 1 });
    store.write(put("x", "v", lease));
    expect(verdictOn(store, step)).toBe(verdict);
  });

  test.each<[AdminChange[], string]>([
    [[{ kind: "add-role", role: "other" }], "done"],
    [[{ kind: "set-password", user: "ann", passwordHash: "##" }], "stale-login"],
    [[{ kind: "delete-user", user: "ann" }], "stale-login"],
    [
      [
        { kind: "delete-user", user: "ann" },
        { kind: "add-user", user: "ann" },
        { kind: "grant-role", user: "ann", role: "root" },
      ],
      "stale-login",
    ],
  ])("who logged in before %j is told %s", (changes, verdict) => {
    const store = storeAfter(rulesFor({ key: "a", may: "both" }));
    const since = store.view.admin.access.revision;
    for (const change of changes) store.step(administer(change));
    expect(verdictOn(store, write(put("a"), { user: "ann", since }))).toBe(verdict);
  });
});

test.each<[AdminChange[], string | undefined]>([
  [withRoot, undefined],
  [rulesFor(), "unauthenticated"],
  [[{ kind: "raise", alarm }], "quota_exceeded"],
  [[{ kind: "raise", alarm: { ...alarm, kind: "corrupt" } }], "corrupt"],
])("a plain put after %j fails with %s", (changes, code) => {
  const { machine } = storeAfter(changes);
  const [result = new Uint8Array()] = machine.applyNow([entryOf(99, plainPut)]);
  expect(refusalOfPlain(result)?.code).toBe(code);
  expect(machine.keyCount).toBe(code === undefined ? 1 : 0);
});

test("during an alarm for space a store only shrinks, until every such alarm is cleared", () => {
  const store = new DrivenMachine([put("a")]);
  const alarms = [alarm, { ...alarm, member: "2" }];
  for (const one of [...alarms, alarm]) store.step(administer({ kind: "raise", alarm: one }));
  expect(store.view.admin.alarms).toEqual(alarms);
  expect(verdictOn(store, write(when([], [], [put("b")])))).toBe("quota_exceeded");
  expect(verdictOn(store, { kind: "grant", id: lease, ttlMs: 1 })).toBe("quota_exceeded");
  expect(verdictOn(store, write({ kind: "delete", key: "a" }))).toBe("done");
  const verdicts = alarms.map((one) => {
    store.step(administer({ kind: "clear", alarm: one }));
    return verdictOn(store, write(put("b")));
  });
  expect(verdicts).toEqual(["quota_exceeded", "done"]);
});

test("during an alarm for corruption callers change nothing but the alarms, and the process may", () => {
  const store = new DrivenMachine([put("a")]);
  const corrupt = { ...alarm, kind: "corrupt" } as const;
  store.step(administer({ kind: "raise", alarm: corrupt }));
  expect(verdictOn(store, write({ kind: "delete", key: "a" }))).toBe("corrupt");
  expect(verdictOn(store, { kind: "grant", id: lease, ttlMs: 1, caller: ann })).toBe("corrupt");
  expect(verdictOn(store, { kind: "write", operation: put("b") })).toBe("done");
  store.step({ ...administer({ kind: "clear", alarm: corrupt }), caller: ann });
  expect(verdictOn(store, write(put("b")))).toBe("done");
});
