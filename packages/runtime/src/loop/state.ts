import { type NodeId, RaftError } from "@quorate/core";
import { interruptionOf } from "../api/failure.ts";

/**
 * The state of a replica:
 *
 * - `running`: the replica accepts calls. It becomes `full` when its disk runs out of room.
 * - `full`: the replica refuses proposals. It is `running` again once the disk has room. A replica
 *   may also start in this state.
 * - `removed`: the group has removed this node.
 * - `failed`: an error has stopped the replica.
 * - `closed`: the program has closed the replica.
 *
 * Both `running` and `full` can change to any of the last three states, which are final.
 */
export type ReplicaState =
  | { readonly kind: "running" }
  /** The disk has no room, or not enough for the whole reserve. */
  | { readonly kind: "full" }
  | { readonly kind: "removed"; readonly by: NodeId }
  | { readonly kind: "failed"; readonly error: Error }
  | { readonly kind: "closed" };

/** A state that a replica never leaves. */
export type FinalState = Exclude<ReplicaState, { readonly kind: "running" | "full" }>;

/** Whether the state is final. */
export function isOver({ kind }: ReplicaState): boolean {
  return kind !== "running" && kind !== "full";
}

/** Returns why a replica in `state` accepts no call, or undefined if it accepts calls. */
export function refusalIn(state: ReplicaState): RaftError | undefined {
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
export function pendingIn(state: FinalState, id: NodeId): RaftError {
  switch (state.kind) {
    case "failed":
      return interruptionOf(state.error);
    case "removed":
      return new RaftError("stopped", `node ${id} was removed from the group`);
    case "closed":
      return new RaftError("stopped", "the replica was closed while the call was pending");
  }
}
