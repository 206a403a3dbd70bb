import { hasCode, type NodeId } from "@quorate/core";
import {
  type InstanceStartOptions,
  isEviction,
  type StartedInstance,
  startInstance,
  version,
} from "@quorate/node";
import type { KvReplica } from "@quorate/server";
import type { KvAnswer, KvQuery } from "@quorate/store";
import { logArbiter } from "../logging/arbiter.ts";
import { formingLogger } from "../logging/forming.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { stoppedEarly } from "./reporting.ts";
import { NodeParts, type ServingPlan } from "./parts.ts";
import type { NodeProcess } from "./process.ts";

/** All that a command decides about an instance of a group that forms itself. */
export interface InstancePlan extends ServingPlan {
  readonly instance: Omit<InstanceStartOptions<KvQuery, KvAnswer>, "stateMachine">;
}

/** A node that is such an instance. */
export class InstanceNode {
  #started: StartedInstance<KvQuery, KvAnswer> | undefined;
  #replica: KvReplica | undefined;
  #hasJoined = false;

  /** The instance's current node id, which is undefined while the instance has no group. */
  get id(): NodeId | undefined {
    return this.#started?.instance.status().phase === "seeking" ? undefined : this.#replica?.id;
  }

  /**
   * Runs it as `operateNode` runs a fixed member. But it listens for clients first, to tell them what it
   * waits for, and it goes on if its group removes it.
   */
  async operate(plan: InstancePlan, self: NodeProcess): Promise<number> {
    const parts = await NodeParts.create(plan, self);
    try {
      const http = await parts.openHttp(() => this.#waitsFor());
      const { instance, dataDir } = (this.#started = await this.#start(plan, parts, self));
      const { discover } = plan.instance;
      const fields = { version, pid: process.pid, http, dataDir, discover };
      self.log.info(fields, "this instance looks for its group");
      await instance.joined;
      await parts.openEtcd();
      this.#hasJoined = true;
    } catch (error) {
      await Promise.all([this.#started?.instance.close(), parts.closeHttp()]);
      if (hasCode(error, "aborted")) return stoppedEarly(self);
      throw dataDirError(error, ["wrong_identity"]);
    }
    const { instance } = this.#started;
    const leaves = plan.instance.leavesAtSignal !== false;
    // Once a terminal has been closed, nothing shows that there was one.
    const isOnPlatform = isEviction();
    const leave = (): Promise<void> => {
      if (isOnPlatform) instance.evict();
      return instance.leave();
    };
    const stopLogging = logArbiter(() => instance.status(), self.log);
    return parts.run({ leave: leaves ? leave : undefined }).finally(stopLogging);
  }

  #start(
    plan: InstancePlan,
    parts: NodeParts,
    { log, stop }: NodeProcess,
  ): Promise<StartedInstance<KvQuery, KvAnswer>> {
    const { companion, ...own } = parts.replicaOptions;
    const starting = startInstance(
      {
        ...plan.instance,
        ...own,
        ...formingLogger(log),
        signal: this.#abortedAt(stop),
        // The signal is this process's to handle: it must drain, too.
        leavesAtSignal: false,
        // Where addresses are used again, refusals are usual. Those that last are what it waits for.
        onRefused: ({ direction, peer, address, error }) =>
          log.debug({ direction, peer, address, reason: error.reason }, "connection refused"),
        companion: {
          ...companion,
          // Long before it has caught up, the replica can say what holds it up.
          start: (host) => {
            companion.start(host);
            this.#replica = host.replica;
            void starting.then((started) => parts.attach(host.replica, started));
          },
        },
      },
      { warnsOfFindings: false },
    );
    return starting;
  }

  /** Gives up the start once the node is to stop. A founder is a voter before it has caught up. */
  #abortedAt(stop: Promise<string>): AbortSignal {
    const aborting = new AbortController();
    void stop.then(async (reason) => {
      if (!this.#hasJoined) await this.#started?.instance.leave();
      return aborting.abort(reason);
    });
    return aborting.signal;
  }

  #waitsFor(): string | undefined {
    if (this.#hasJoined) return undefined;
    return this.#started?.instance.status().waitsFor ?? "it is starting";
  }
}
