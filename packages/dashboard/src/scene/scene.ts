import type { LogIndex, MessageKind, NodeId, Status, Term } from "@quorate/core";

/**
 * A group at one moment, as plain data. Live, simulated and recorded groups all give a stream of these, and
 * what draws one does not know where it comes from.
 */
export interface Scene {
  /** Ordered by id. */
  readonly nodes: readonly SceneNode[];
  /** The links that are known to carry nothing. */
  readonly cuts: readonly Cut[];
  /** What is on its way. */
  readonly messages: readonly SceneMessage[];
}

/** One node of a scene. */
export interface SceneNode {
  readonly id: NodeId;
  /** `unseen`: it may well run, but nothing tells of it except what its leader knows. */
  readonly presence: "up" | "down" | "unseen";
  /** For a node that is down, the last one that was seen; undefined if there never was one. */
  readonly status: Status | undefined;
  /** The terms of its log, ascending by index. They may begin late, or be empty, if that is not known. */
  readonly terms: readonly TermRun[];
  /** Whose votes it has got in its present or winning campaign, including its own. */
  readonly votes: readonly NodeId[];
  /** Whether it is a witness. Only a live group tells. */
  readonly isWitness?: boolean;
}

/** Successive entries of one term; `first` and `last` are both included. */
export interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
  readonly last: LogIndex;
}

/** One direction of a link. */
export interface Cut {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** A message on its way. */
export interface SceneMessage {
  /** Unique within a run. */
  readonly id: number;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly kind: MessageKind;
  readonly term: Term;
  /** What an answer says; undefined for a request. */
  readonly answer: "yes" | "no" | undefined;
  /** The line of `describeMessage`. */
  readonly text: string;
  /** When it leaves and when it gets there, in the time of its run. */
  readonly sentAt: number;
  readonly dueAt: number;
  /** Whether it gets only half of the way until `dueAt`, and is gone then. */
  readonly isLost: boolean;
}
