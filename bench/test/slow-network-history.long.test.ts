import { randomInt } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import {
  checkHistoryText,
  describeReport,
  formatJsonLines,
  HistoryRecorder,
  type RegisterInput,
  type RegisterOutput,
  registerVocabulary,
} from "quorate/sim";
import { expect, test } from "vitest";
import { until } from "../../packages/node/test/until.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { callAtRate } from "../src/calling.ts";
import { NetworkGroup } from "../src/network/group.ts";
import type { CallResult } from "../src/network/tasks.ts";

const link = { roundTripMs: 20, lossShare: 0.005, megabitsPerSecond: 5 };
const largeBytes = 16_384;
/** The large writes a second that a link carries. */
const capacity = (link.megabitsPerSecond * 1e6) / 8 / largeBytes;
const sharedKeyCount = 3;

/**
 * Calls random members without waiting for answers, and records every call. Small writes and reads meet on
 * a few keys. Each large write has a key of its own, so a later read shows whether its outcome was true.
 */
class Callers {
  readonly counts = { largeWrites: 0, reads: 0, refusals: 0 };
  readonly #group: NetworkGroup;
  readonly #recorder = new HistoryRecorder<RegisterInput, RegisterOutput>();
  #keyCount = sharedKeyCount;

  constructor(group: NetworkGroup) {
    this.#group = group;
  }

  /** Offers three times the capacity during `work`, and then waits for the calls to end. */
  async overloadDuring(work: () => Promise<void>): Promise<void> {
    let isOver = false;
    const atRate = (perSecond: number, call: () => Promise<unknown>) =>
      callAtRate(call, { perSecond, isOver: () => isOver });
    await Promise.all([
      atRate(3 * capacity, () => this.#write(this.#keyCount++, largeBytes)),
      atRate(6, () => this.#write(randomInt(sharedKeyCount), 16)),
      atRate(20, () => this.read(randomInt(sharedKeyCount))),
      work().finally(() => (isOver = true)),
    ]);
  }

  /** Waits for the work of three seconds, which may take ten times as long. */
  async untilWorkIsDone(when: string): Promise<void> {
    const { counts } = this;
    const { largeWrites, reads } = counts;
    const isDone = () =>
      counts.largeWrites > largeWrites + 3 * capacity && counts.reads > reads + 120;
    await until(`writes and reads succeed ${when}`, isDone, 30_000);
  }

  async read(key: number, id = this.#anyMember()): Promise<boolean> {
    const outcome = await this.#record(key, { kind: "read" }, id, this.#group.ask(id, "read", key));
    if (outcome === "ok") this.counts.reads++;
    return outcome === "ok";
  }

  async readAllKeys(): Promise<void> {
    const keys = Array.from({ length: this.#keyCount }, (_, key) => key).values();
    const reader = async (): Promise<void> => {
      for (const key of keys) await until(`key ${key} is read`, () => this.read(key));
    };
    await Promise.all(Array.from({ length: 200 }, reader));
  }

  verdict(): string {
    const lines = formatJsonLines("register", registerVocabulary, this.#recorder.history());
    const report = checkHistoryText(lines);
    return report.verdict === "ok" ? "linearizable" : describeReport(report);
  }

  async #write(key: number, bytes: number): Promise<void> {
    const [id, value] = [this.#anyMember(), this.#recorder.eventCount];
    const call = this.#group.ask(id, "write", key, value, bytes);
    const outcome = await this.#record(key, { kind: "write", value }, id, call);
    if (outcome === "not-applied") this.counts.refusals++;
    if (outcome !== "ok") return;
    if (bytes === largeBytes) this.counts.largeWrites++;
    // A stale read is likeliest right after a write.
    await this.read(key);
  }

  async #record(key: number, input: RegisterInput, id: number, call: Promise<CallResult>) {
    const recorder = this.#recorder;
    const operation = recorder.invoke(recorder.eventCount, String(key), input);
    const result = await call.catch((error: unknown): CallResult => {
      if (this.#group.running.includes(id)) throw error;
      return { outcome: "unknown" };
    });
    if (result.outcome === "ok") recorder.ok(operation, result.value);
    else if (result.outcome === "not-applied") recorder.fail(operation);
    else recorder.unknown(operation);
    return result.outcome;
  }

  #anyMember(): number {
    const { running } = this.#group;
    return at(running, randomInt(running.length));
  }
}

/** Each causes a fault, and returns the function that ends it. */
const faults: Record<string, (group: NetworkGroup, leader: number) => Promise<() => unknown>> = {
  async "the leader is killed"(group, leader) {
    await group.kill(leader);
    return () => group.startMember(leader);
  },
  async "the leader is cut off"({ machines }, leader) {
    machines.setLinksOf(leader, { lossShare: 1 });
    return () => machines.setAllLinks(link);
  },
  async "a follower is killed"(group, leader) {
    const follower = (leader % 3) + 1;
    await group.kill(follower);
    return () => group.startMember(follower);
  },
};

test.for(["replica", "store"] as const)(
  "a %s stays linearizable and does useful work under delay, loss, overload and kills",
  async (system) => {
    const group = await NetworkGroup.start(testProcesses(), { system });
    group.machines.setAllLinks(link);
    const callers = new Callers(group);
    for (const [name, cause] of Object.entries(faults)) {
      await callers.overloadDuring(async () => {
        // After a call's timeout and a half, an unlimited queue would hold only calls that must expire.
        await delay(7500);
        await callers.untilWorkIsDone("under overload");
        const mend = await cause(group, await group.leader());
        await callers.untilWorkIsDone(`after ${name}`);
        await Promise.all([mend(), callers.untilWorkIsDone("while that member returns")]);
      });
      for (const id of group.running) await until(`member ${id} reads`, () => callers.read(0, id));
      await group.leader();
      expect(callers.verdict()).toBe("linearizable");
    }
    await callers.readAllKeys();
    expect(callers.verdict()).toBe("linearizable");
    expect(callers.counts.refusals).toBeGreaterThan(0);
  },
);
