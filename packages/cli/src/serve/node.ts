import { hasCode } from "@quorate/core";
import { type StartOptions, startMember } from "@quorate/node";
import type { KvReplica } from "@quorate/server";
import type { KvAnswer, KvQuery } from "@quorate/store";
import { dataDirError } from "../shell/data-dir-error.ts";
import { NodeParts, type ServingPlan } from "./parts.ts";
import type { NodeProcess } from "./process.ts";
import { stoppedEarly } from "./reporting.ts";

/** All that a command decides about a fixed member. */
export interface NodePlan extends ServingPlan {
  readonly replica: Omit<StartOptions<KvQuery, KvAnswer>, "stateMachine">;
  /** Runs once the node serves: see `ServingNode`. */
  readonly membership: (replica: KvReplica, signal: AbortSignal) => Promise<string | undefined>;
}

/**
 * Runs a node until a signal asks it to stop, or it fails; a signal also aborts the start. Resolves with the
 * exit status once the log is closed. Rejects with a `CommandError` if it cannot start.
 */
export async function operateNode(plan: NodePlan, self: NodeProcess): Promise<number> {
  const parts = await NodeParts.create(plan, self);
  let replica: KvReplica;
  try {
    replica = await startMember({
      ...plan.replica,
      ...parts.replicaOptions,
      // The log has all this, as events and findings.
      onError: () => {},
    });
  } catch (error) {
    if (hasCode(error, "aborted")) return stoppedEarly(self);
    throw dataDirError(error, ["wrong_identity"]);
  }
  try {
    parts.attach(replica, plan.replica);
    await parts.openHttp(() => undefined);
    await parts.openEtcd();
  } catch (error) {
    await Promise.all([replica.close(), parts.closeHttp()]);
    throw dataDirError(error, ["wrong_identity"]);
  }
  return parts.run({ membership: (signal) => plan.membership(replica, signal) });
}
