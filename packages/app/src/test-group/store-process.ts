import { type Processes, runMember, type Store, storeOverMember } from "@quorate/coordinate";
import { assert, ignoreError } from "@quorate/core";
import { jobPlatform, storePlatform } from "@quorate/node";
import type { Replica } from "@quorate/runtime";
import type { Activities, KvAnswer, KvQuery, StoreMember } from "@quorate/store";
import { TestProcess } from "./process.ts";

/** The member of an instance, and the `Store` over it. */
type Opened = Awaited<ReturnType<typeof runMember>> & { readonly store: Store };

/** One run of an instance with a store: what `openStore` makes, on ports in memory. */
export class StoreProcess extends TestProcess {
  #opened: Opened | undefined;

  override get member(): StoreMember {
    return this.#parts.member;
  }

  override get activities(): Activities {
    return this.#parts.activities;
  }

  get store(): Store {
    return this.#parts.store;
  }

  get replica(): Replica<KvQuery, KvAnswer> {
    return this.#parts.replica;
  }

  get hasEnded(): boolean {
    return this.#opened?.stopped.aborted === true;
  }

  async open(): Promise<void> {
    const { instance, run, clock } = this.plan;
    const { random, warn } = this;
    const jobs = { ...jobPlatform(), process: `instance-${instance}`, print: warn };
    const ports = {
      platform: storePlatform({ clock, random, warn, jobs, processes: processesOf(instance, run) }),
      uptime: { boot: instance + 1, ms: () => clock.now() },
      // Members with the same application close without waiting for each other's signals.
      applicationId: 1,
      // The timer of that watch would keep the clock from skipping more than 30 s at once.
      watchesJobs: false,
    };
    const running = await runMember(ports, async (program) => ({
      replica: await this.openReplica(program),
    }));
    this.#opened = { ...running, store: await storeOverMember(ports, running) };
  }

  close(): Promise<void> {
    return this.store.close();
  }

  protected abort(): void {
    void this.store.close().catch(ignoreError);
    this.#parts.abort();
  }

  get #parts(): Opened {
    assert(this.#opened !== undefined, "a process is used only once it is open");
    return this.#opened;
  }
}

/** Each instance has a machine of its own, so it can prove the end only of its own earlier runs. */
function processesOf(instance: number, run: number): Processes {
  const self = `${instance}:${run}`;
  return {
    self,
    isGone: (other) => other !== self && other.startsWith(`${instance}:`),
    isVisible: () => false,
    knowsEarlierRuns: true,
  };
}
