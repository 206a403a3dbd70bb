// @module-tag long
import { RaftError } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { subcodeOf } from "../api/subcode.ts";
import { explainIdempotency } from "../explain/idempotency.ts";
import { type CommandOnce, encodeSessionCommand, type SessionCommand } from "./command.ts";
import { KeyGuard, recentCountMax } from "./key-guard.ts";
import { sessionCountMax } from "./limits.ts";
import { onceTtlMs } from "./once.ts";
import { SessionTable } from "./table.ts";

const nothing = new Uint8Array(0);
const utf8 = new TextEncoder();
const reserveCount = sessionCountMax - recentCountMax;

/** A leader that consists of a guard, a table, and the entries that are not applied yet. */
class Leader {
  readonly table = new SessionTable();
  readonly clock = new ManualClock();
  readonly node = { role: "leader", term: 1, lastIndex: 0, appliedIndex: 0 };
  readonly sessions: { table: SessionTable | undefined } = { table: this.table };
  readonly guard = new KeyGuard(this as never);
  /** How far the clocks of the proposers are ahead. */
  aheadMs = 0;
  readonly #unapplied: SessionCommand[] = [];
  #count = 0;

  key(name = `key ${this.#count++}`): CommandOnce {
    const stamp = this.clock.wall() + this.aheadMs;
    return { kind: "once", stamp, ttlMs: onceTtlMs, key: utf8.encode(name), command: nothing };
  }

  session(): SessionCommand {
    return { kind: "open", stamp: this.clock.wall(), ttlMs: onceTtlMs };
  }

  /** Appends `command` if the guard lets it pass. */
  offer(command: SessionCommand = this.key()): string {
    const bytes = encodeSessionCommand(command);
    const verdict = this.guard.check(bytes);
    if (verdict !== undefined) return verdict instanceof RaftError ? verdict.code : verdict;
    this.append(command);
    this.guard.onAppended(bytes, this.node.lastIndex);
    return "passes";
  }

  /** Offers commands until one does not pass, but at most `countMax`. Returns how many have passed. */
  offerMany(next: () => SessionCommand = () => this.key(), countMax = 70_000): number {
    let count = 0;
    while (count < countMax && this.offer(next()) === "passes") count++;
    return count;
  }

  append(command: SessionCommand): void {
    this.#unapplied.push(command);
    this.node.lastIndex += 1;
  }

  apply(result = nothing): void {
    for (const command of this.#unapplied.splice(0)) {
      const index = ++this.node.appliedIndex;
      if (command.kind === "open") this.table.open(index, command.stamp, command.ttlMs);
      else if (command.kind === "once" && this.table.admit(command).kind === "apply") {
        this.table.keep(command, index, result);
      }
    }
    this.guard.onTicks();
  }

  /** Applies `count` keys of an earlier leader, and lets `ms` pass. */
  follow(count: number, ms = 0): this {
    for (let place = 0; place < count; place++) this.append(this.key());
    this.apply();
    this.clock.advance(ms);
    return this;
  }

  restart(): this {
    this.table.restore(this.table.view());
    this.node.term += 1;
    this.guard.onTicks();
    return this;
  }

  get findings(): string[] {
    return explainIdempotency({ id: 1, keyTable: this.guard.status }).map(({ message }) => message);
  }
}

test("new keys are refused for a minute, while retries, sessions and exits pass", () => {
  const leader = new Leader().follow(recentCountMax - 2, 30_000);
  expect(leader.offer(leader.key("in the log"))).toBe("passes");
  expect(leader.offerMany()).toBe(1);
  expect(subcodeOf(leader.guard.check(encodeSessionCommand(leader.key())))).toBe("no_key_space");
  expect(leader.offer(leader.key("exit/42"))).toBe("busy");
  const passing: SessionCommand[] = [
    leader.key("in the log"),
    leader.key("key 0"),
    leader.key("exit/0123456789abcdef"),
    leader.key("exit/0123456789abcdef/128"),
    leader.session(),
    { kind: "command", stamp: 0, session: 1, sequence: 1, floor: 1, command: nothing },
  ];
  expect(passing.map((command) => leader.offer(command))).toEqual(passing.map(() => "passes"));
  leader.apply();
  leader.clock.advance(29_999);
  expect(leader.offer()).toBe("busy");
  leader.clock.advance(1);
  expect(leader.offer()).toBe("passes");
});

longTest("a retry protects its key for another minute", () => {
  const leader = new Leader().follow(recentCountMax, 60_000);
  for (let key = 0; key < 100; key++) leader.offer(leader.key(`key ${key}`));
  leader.apply();
  expect(leader.offerMany()).toBe(recentCountMax - 100);
});

longTest("sessions are refused only once they would displace a recent key", () => {
  const leader = new Leader().follow(recentCountMax);
  expect(leader.offerMany(() => leader.session())).toBe(reserveCount);
  const keyless = new Leader();
  expect(keyless.offerMany(() => keyless.session())).toBe(70_000);
});

longTest(
  "an old key that pending ones will displace cannot come back in place of a recent one",
  () => {
    const leader = new Leader().follow(reserveCount + 10, 60_000).follow(recentCountMax - 10);
    expect(leader.offerMany()).toBe(10);
    let key = 0;
    expect(leader.offerMany(() => leader.key(`key ${key++}`))).toBe(reserveCount / 2);
    // However many keys were retried, half of the reserve is left for sessions.
    expect(leader.offerMany(() => leader.session())).toBe(reserveCount / 2);
    leader.apply();
    expect(leader.table.get(`key ${reserveCount + 10}`)).toBeDefined();
  },
);

longTest("a new leader waits for its unapplied entries only if they may fill the table", () => {
  const leader = new Leader().follow(recentCountMax - 10);
  for (let count = 0; count < 9; count++) leader.append(leader.key(`inherited ${count}`));
  expect([leader.offer(), leader.offer(), leader.offer(leader.session())]).toEqual([
    "passes",
    "wait",
    "passes",
  ]);
  leader.apply();
  expect([leader.offer(), leader.offer(leader.key("inherited 8"))]).toEqual(["busy", "passes"]);
});

longTest("a leader that is elected again does not count on the entries of its earlier term", () => {
  const leader = new Leader().follow(recentCountMax - 1);
  leader.offer(leader.key("replaced"));
  leader.node.term += 2;
  expect(leader.offer(leader.key("replaced"))).toBe("wait");
});

test("only a few keys are in flight while the table cannot be seen", () => {
  const leader = new Leader();
  leader.sessions.table = undefined;
  expect([leader.offerMany(), leader.offer()]).toEqual([256, "wait"]);
  leader.apply();
  expect(leader.offer()).toBe("passes");
});

longTest("after a restart, a table that has filled slowly takes keys at once", () => {
  const leader = new Leader();
  for (let second = 0; second < 700; second++) leader.follow(100, 1000);
  expect(leader.restart().offerMany()).toBe(recentCountMax - 61 * 100);
});

longTest("after a restart, a table that has filled in bursts takes keys at once", () => {
  const leader = new Leader();
  for (let burst = 0; burst < 7; burst++) leader.follow(10_000, 300_000);
  expect(leader.restart().offerMany()).toBe(recentCountMax - 2 * 10_000);
});

longTest("a leader that has just caught up from the log takes keys at once", () => {
  const leader = new Leader().follow(0, 60_000);
  for (let second = 0; second < 270; second++) {
    for (let count = 0; count < 250; count++) leader.append(leader.key());
    leader.clock.advance(1000);
  }
  leader.apply();
  expect(leader.offerMany()).toBe(recentCountMax - 61 * 250);
});

longTest("a new leader whose own clock is ahead forgets no recent key", () => {
  const leader = new Leader();
  leader.aheadMs = -120_000;
  expect(leader.follow(recentCountMax).restart().offer()).toBe("busy");
});

longTest("after a restart, keys stay recent although the time of day has jumped twice", () => {
  const leader = new Leader();
  for (const hours of [0, 1, 2]) {
    leader.aheadMs = hours * 3_600_000;
    leader.follow(recentCountMax / 3);
  }
  leader.restart().clock.advance(59_999);
  expect(leader.offer()).toBe("busy");
  leader.clock.advance(1);
  expect(leader.offer()).toBe("passes");
});

longTest("a new leader that has seen the last minute ignores the time of day", () => {
  const leader = new Leader().follow(0, 60_000);
  for (let minutes = 0; minutes < 60; minutes++) {
    leader.aheadMs = minutes * 60_000;
    leader.follow(recentCountMax / 60);
  }
  expect(leader.offer()).toBe("busy");
});

longTest("a new leader opens sessions even if its whole table seems recent", () => {
  const leader = new Leader().follow(0, 60_000).follow(sessionCountMax);
  expect([leader.offer(), leader.offer(leader.session())]).toEqual(["busy", "passes"]);
});

longTest("a new leader that has seen the reserve being used up opens no further session", () => {
  const leader = new Leader().follow(0, 60_000).follow(recentCountMax);
  expect(leader.offerMany(() => leader.session())).toBe(reserveCount);
  leader.apply();
  leader.node.term += 1;
  expect(leader.offer(leader.session())).toBe("busy");
});

longTest("the finding shows while keys last for less than an hour, also after a restart", () => {
  const leader = new Leader().follow(30_000, 600_000);
  expect(leader.findings).toEqual([]);
  leader.follow(30_000).restart();
  expect(leader.findings).toEqual([expect.stringMatching(/60000 keys .* in the last 10 min/)]);
  leader.clock.advance(3_000_000);
  expect(leader.findings).toEqual([]);
});

longTest("the finding also shows if large results take the space", () => {
  const leader = new Leader();
  leader.offerMany(undefined, 200);
  leader.apply(new Uint8Array(512 * 1024));
  expect(leader.findings).toEqual([expect.stringContaining("with 64 MiB of results")]);
});
