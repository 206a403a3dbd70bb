import { type NodeId, RaftError } from "@quorate/core";
import { interruptionOf } from "../api/failure.ts";
import type { ReplicaStatus } from "../api/status.ts";

/**
 * The state of a replica:
 *
 *     running ◄──► full
 *        │          │
 *        ├──────────┼───► withdrawn
 *        ▼          ▼         ▼
 *       removed, failed or closed
 *
 * - `running`: the replica accepts calls.
 * - `full`: the disk has no free space, or not enough for the whole reserve, so the replica refuses proposals.
 *   A replica may also start in this state.
 * - `withdrawn`: the log was deleted or has failed. The replica takes no part in Raft any more, but keeps the
 *   state of its state machine until that is saved. See `ReplicaLoop.withdraw`.
 * - `removed`, `failed` and `closed` are final. See `Ending`.
 */
export type ReplicaState =
  | { readonly kind: "running" }
  | { readonly kind: "full" }
  | { readonly kind: "withdrawn"; readonly isDiskFull: boolean }
  | FinalState;

/** How a replica ends: its group removes it, an error stops it, or the program closes it. */
export type Ending =
  | { readonly kind: "removed"; readonly by: NodeId }
  | { readonly kind: "failed"; readonly error: Error }
  | { readonly kind: "closed" };

/** A state that a replica never leaves. One that was withdrawn stays silent while it shuts down. */
type FinalState = Ending & { readonly wasWithdrawn: boolean };

/** Whether the state is final. */
export function isOver({ kind }: ReplicaState): boolean {
  return kind !== "running" && kind !== "full" && kind !== "withdrawn";
}

/** Whether the replica is withdrawn, or was when it ended. */
export function hasWithdrawn(state: ReplicaState): boolean {
  if (state.kind === "running" || state.kind === "full") return false;
  return state.kind === "withdrawn" || state.wasWithdrawn;
}

/** The state that a status shows. There, `fileTrouble` tells of a withdrawn replica's lost files. */
export function publishedKindOf(state: ReplicaState): ReplicaStatus["state"] {
  if (state.kind !== "withdrawn") return state.kind;
  return state.isDiskFull ? "full" : "running";
}

/** Returns why a replica in `state` accepts no call, or undefined if it accepts calls. */
export function refusalIn(state: ReplicaState | Ending): RaftError | undefined {
  switch (state.kind) {
    case "removed":
      return new RaftError(
        "removed",
        `the group has removed this node, according to node ${state.by}`,
      );
    case "failed": {
      const cause = state.error;
      return new RaftError("closed", `the replica has failed: ${cause.message}`, { cause });
    }
    case "closed":
      return new RaftError("closed", "the replica is closed");
    case "running":
    case "full":
    case "withdrawn":
      return undefined;
  }
}

/** Returns the error for the calls that were still waiting when the replica ended in `state`. */
export function unhandedIn(state: ReplicaState): RaftError {
  const when = "before the call was handed over";
  if (state.kind !== "failed") return new RaftError("closed", `the replica closed ${when}`);
  const cause = state.error;
  return new RaftError("closed", `the replica failed ${when}: ${cause.message}`, { cause });
}

/** Returns the error for the calls that node `id` had handed over when it ended in `state`. */
export function pendingIn(state: Ending, id: NodeId): RaftError {
  switch (state.kind) {
    case "failed":
      return interruptionOf(state.error);
    case "removed":
      return new RaftError("stopped", `node ${id} was removed from the group`);
    case "closed":
      return new RaftError("stopped", "the replica was closed while the call was pending");
  }
}
