import type { ConfChange, LogIndex, NodeId, Term } from "quorate/core";

/** What a member of a mixed group can be asked to do. */
export type Request =
  | { readonly kind: "tick" | "restart" | "compact" }
  | { readonly kind: "step" | "propose" | "read"; readonly bytes: Uint8Array }
  | { readonly kind: "change"; readonly change: ConfChange }
  | { readonly kind: "transfer"; readonly to: NodeId };

/** What a member did because of a request. */
export interface Outcome {
  /** Messages as `raftpb.Message`, which may be for members of either kind. */
  readonly messages: readonly Uint8Array[];
  readonly applied: readonly Applied[];
  readonly reads: readonly FinishedRead[];
  /** Why the request was refused. */
  readonly refusal: string | undefined;
}

/** An entry that a member applied, and what its state was then. */
export interface Applied {
  readonly index: LogIndex;
  readonly term: Term;
  /** The digest of all commands so far. */
  readonly digest: string;
  readonly configuration: string;
}

/** A read that may go ahead once everything up to `index` is applied. */
export interface FinishedRead {
  readonly name: string;
  readonly index: LogIndex;
}

/** What a member says of itself. */
export interface MemberStatus {
  readonly term: Term;
  readonly isLeader: boolean;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

/** How a node begins. */
export interface InitialState {
  /** The first members; empty for a node that joins later. */
  readonly voters: readonly NodeId[];
  /** Where later members find them: in a snapshot of the first entry, or in the first entries. */
  readonly from: "snapshot" | "log";
}

/** A node of either kind. Requests are carried out one after the other, and each completely. */
export interface Member {
  readonly id: NodeId;
  readonly kind: "quorate" | "etcd";
  readonly status: MemberStatus;
  ask(request: Request): Promise<Outcome>;
}
