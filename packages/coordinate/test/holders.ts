import { RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import type { Activity, RawStore } from "@quorate/store";
import { ProcessClock } from "../../runtime/test/process-clock.ts";
import { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { Tenure } from "../src/locks/coordination.ts";

/** A process with a store, on a virtual clock. */
export interface Holder extends Store {
  /** What it has been told. */
  readonly warnings: string[];
  readonly activities: Activity[];
  /** How long the answer to each call takes, in milliseconds; `Infinity` cuts it off. */
  delayMs: number;
  /** How often it has asked whether another is gone. */
  lookCount: number;
  /** Runs none of its timers, and hears no answer, for `ms`. */
  block(ms: number): void;
  kill(): void;
}

/** A group, and processes on machines that have names. Each sees the end of those on its own machine. */
export class Holders {
  readonly members: Members;
  /** The tenures that have begun, with the names of their holders. */
  readonly runs: (Tenure & { readonly who: string })[] = [];
  readonly #killed = new Set<string>();
  #count = 0;

  constructor(members: Members) {
    this.members = members;
  }

  static async ready(): Promise<Holders> {
    return new Holders(await Members.ready());
  }

  get order(): string {
    return this.runs.map(({ who }) => who).join("");
  }

  /** Work that ends with its signal. */
  work(who: string): (tenure: Tenure) => Promise<void> {
    return (tenure) => {
      this.runs.push({ ...tenure, who });
      return new Promise((resolve) => tenure.signal.addEventListener("abort", () => resolve()));
    };
  }

  /** With `knowsEarlierRuns`, it knows of all that were killed, wherever they ran. `open` may be that of a release. */
  start(machine = "here", knowsEarlierRuns = false, open = storeOn): Holder {
    const clock = new ProcessClock(this.members.clock);
    const self = `${machine}-${++this.#count}`;
    const own = {
      warnings: [] as string[],
      activities: [] as Activity[],
      delayMs: 0,
      lookCount: 0,
      block: (ms: number): void => clock.block(ms),
      kill: (): void => {
        clock.kill();
        this.#killed.add(self);
      },
    };
    const late = async <T>(call: () => Promise<T>): Promise<T> => {
      if (holder.delayMs === Infinity) throw new RaftError("unavailable", "it is cut off");
      const result = await call();
      if (holder.delayMs > 0 || clock.blockedMs > 0 || clock.isDead) {
        await new Promise<void>((resolve) => void clock.setTimer(holder.delayMs, resolve));
      }
      return result;
    };
    const isVisible = (process: string): boolean => process.startsWith(machine);
    const isGone = (process: string): boolean => {
      holder.lookCount += 1;
      return this.#killed.has(process) && (knowsEarlierRuns || isVisible(process));
    };
    const store = open(
      {
        clock,
        random: new SeededRandom(this.#count),
        encodeText: String,
        decodeText: String,
        newAbortController: () => new AbortController(),
        processes: { self, isGone, isVisible, knowsEarlierRuns },
        warn: ({ message }) => void own.warnings.push(message),
        hold(activity) {
          own.activities.push(activity);
          return () => void own.activities.splice(own.activities.indexOf(activity), 1);
        },
      },
      delayed(this.members.followers[0].store, late),
    );
    const holder: Holder = Object.assign(store, own);
    return holder;
  }
}

function delayed(raw: RawStore, late: <T>(call: () => Promise<T>) => Promise<T>): RawStore {
  return {
    range: (...given) => late(() => raw.range(...given)),
    scan: (...given) => raw.scan(...given),
    write: (...given) => late(() => raw.write(...given)),
    async watch(...given) {
      const watch = await late(() => raw.watch(...given));
      return {
        revision: watch.revision,
        next: () => late(() => watch.next()),
        close: () => watch.close(),
      };
    },
    increment: (...given) => raw.increment(...given),
    compact: (...given) => raw.compact(...given),
    limitHistory: (...given) => raw.limitHistory(...given),
    grant: (...given) => late(() => raw.grant(...given)),
    renew: (...given) => late(() => raw.renew(...given)),
    revoke: (...given) => late(() => raw.revoke(...given)),
    lease: (...given) => raw.lease(...given),
    leases: (...given) => raw.leases(...given),
    close: () => Promise.resolve(),
  };
}
