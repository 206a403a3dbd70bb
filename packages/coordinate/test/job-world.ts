import { RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import type { Activity, RawStore, RawWatch } from "@quorate/store";
import { ProcessClock } from "../../runtime/test/process-clock.ts";
import { Members } from "../../store/test/members.ts";
import type { Store } from "../src/facade/store.ts";
import { storeOn } from "../src/facade/view.ts";
import type { StorePlatform } from "../src/front/platform.ts";
import type { Job, JobOptions, JobRun, JobWork } from "../src/jobs/job.ts";

/** In milliseconds. */
export const year: number = 365 * 86_400_000;

/** Work that never ends. */
export const forever = (): Promise<never> => new Promise(() => {});

/** A process with a store. A test may change its circumstances at any time. */
export class TestProcess {
  aheadMs = 0;
  /** How long the answer to a call, or a change of a watch, takes. */
  callMs = 0;
  isCut = false;
  /** Kills or blocks the process. After a block its timers run first, and answers arrive later. */
  readonly clock: ProcessClock;
  /** The names of the calls that it has made. */
  readonly calls: string[] = [];
  readonly holds: Activity[] = [];
  readonly watches: Set<RawWatch> = new Set();
  readonly store: Store;
  readonly platform: StorePlatform;
  readonly #networkClock: Clock;

  constructor(
    members: Members,
    zero: number,
    parts: Pick<StorePlatform, "random" | "jobs" | "processes" | "warn">,
  ) {
    const clock = (this.clock = new ProcessClock(members.clock));
    this.#networkClock = members.clock;
    const platform: StorePlatform = {
      clock: {
        now: () => clock.now(),
        wall: () => clock.now() - zero + this.aheadMs,
        setTimer: (ms, callback) => clock.setTimer(ms, callback),
        defer: (callback) => clock.defer(callback),
      },
      encodeText: String,
      decodeText: String,
      newAbortController: () => new AbortController(),
      hold: (activity) => {
        this.holds.push(activity);
        return () => void this.holds.splice(this.holds.indexOf(activity), 1);
      },
      ...parts,
    };
    this.platform = platform;
    this.store = storeOn(platform, this.#over(members.leader.store));
  }

  #over(store: RawStore): RawStore {
    const call = async <T>(name: string, make: () => Promise<T>): Promise<T> => {
      this.calls.push(name);
      await this.#travel();
      if (this.isCut) throw new RaftError("unavailable", "cut off");
      return this.#answer(make());
    };
    const special: Partial<RawStore> = {
      close: () => Promise.resolve(),
      async *scan(request) {
        yield await call("scan", () => store.range(request));
      },
      watch: async (request) => {
        const watch = await call("watch", () => store.watch(request));
        this.watches.add(watch);
        return {
          revision: watch.revision,
          next: () => this.#answer(watch.next()),
          close: () => void (this.watches.delete(watch) && watch.close()),
        };
      },
    };
    return new Proxy(store, {
      get: (_, name: keyof RawStore) =>
        special[name] ??
        ((...given: unknown[]) =>
          call(name, () => Reflect.apply(Reflect.get(store, name), store, given))),
    });
  }

  async #answer<T>(call: Promise<T>): Promise<T> {
    await Promise.allSettled([call]);
    await this.#travel();
    return call;
  }

  async #travel(): Promise<void> {
    const { blockedMs } = this.clock;
    const waitMs = blockedMs > 0 ? blockedMs + 10 : this.callMs / 2;
    if (waitMs > 0) await new Promise<void>((end) => void this.#networkClock.setTimer(waitMs, end));
    if (this.clock.isDead) await forever();
  }
}

/** An expression is a period in milliseconds, or `@` and a single time. */
function slotsOf(cron: string): (time: number) => number | undefined {
  const ms = Number(cron.replace("@", ""));
  if (cron.startsWith("@")) return (time) => (time < ms ? ms : undefined);
  return (time) => (Math.floor(time / ms) + 1) * ms;
}

/** Processes around a group. Time 0 is shortly before they start. */
export interface JobWorld {
  readonly members: Members;
  readonly runs: (JobRun & { by: number; at: number })[];
  /** What was printed. */
  readonly errors: string[];
  /** Whether processes can prove that another is dead. */
  hasProof: boolean;
  /** A process without jobs. */
  readonly open: () => TestProcess;
  /** A process with the job. */
  readonly start: (aheadMs?: number, cron?: string) => TestProcess & { job: Job };
  /** The slots that have started. */
  readonly seconds: () => number[];
  readonly until: (second: number) => Promise<void>;
}

/** A world whose job has these options, and this work. */
export async function world(options: JobOptions = {}, work: JobWork = () => {}): Promise<JobWorld> {
  const members = await Members.ready();
  const { clock } = members;
  const zero = clock.now() - 100;
  const all: TestProcess[] = [];
  const self: JobWorld = {
    members,
    runs: [],
    errors: [],
    hasProof: false,
    open() {
      const by = all.length;
      const opened = new TestProcess(members, zero, {
        random: new SeededRandom(by + 1),
        warn: (error) => void self.errors.push(String(error)),
        processes: {
          self: String(by),
          isGone: (other) => self.hasProof && all[Number(other)]?.clock.isDead === true,
        },
        jobs: {
          process: `p${by}`,
          slotsOf,
          print: (error) => void self.errors.push(String(error)),
        },
      });
      all.push(opened);
      return opened;
    },
    start(aheadMs = 0, cron = "1000") {
      const by = all.length;
      const started = Object.assign(self.open(), { aheadMs });
      const noted: JobWork = (run) => {
        self.runs.push({ ...run, by, at: clock.now() - zero });
        return work(run);
      };
      const job = started.store.schedule(cron, "é/job", noted, { ttlMs: 1000, ...options });
      return Object.assign(started, { job });
    },
    seconds: () => self.runs.map(({ slot }) => slot / 1000),
    until: (second) => members.until(() => clock.now() - zero >= second * 1000),
  };
  return self;
}
