import type { NodeId } from "@quorate/core";
import type { Flaw, WholeService } from "@quorate/sim";
import type { Scene } from "../scene/scene.ts";

/** Where a run comes from. */
export type Origin =
  /** A new group, in a world where nothing goes wrong by itself. */
  | {
      readonly kind: "group";
      readonly size: number;
      readonly seed: number;
      readonly preVote: boolean;
    }
  | { readonly kind: "story"; readonly name: string }
  /** The text of a scenario of `quorate sim`, of either level. */
  | { readonly kind: "scenario"; readonly text: string }
  | { readonly kind: "core-seed"; readonly seed: number; readonly flaw: Flaw }
  /** Without a service, the seed decides, as it does for `quorate sim`. */
  | { readonly kind: "whole-seed"; readonly seed: number; readonly service?: WholeService }
  | { readonly kind: "flight"; readonly bytes: Uint8Array };

/** What can be done to a message, and to a node. `write` also takes 0, for whoever leads. */
export const messageActs = ["drop", "delay", "repeat"] as const;
/** See `messageActs`. */
export const nodeActs = ["crash", "start", "cut", "join", "campaign", "write", "snapshot"] as const;

/** Something that a visitor does to a run. `client` turns a steady writer on (1) or off (0). */
export interface Edit {
  /** The position after which it happens. What came later is forgotten. */
  readonly at: number;
  readonly act: (typeof messageActs)[number] | (typeof nodeActs)[number] | "client";
  /** The id of the message or node. */
  readonly target: number;
}

/**
 * A list of steps, with the scene after each. Position 0 is the beginning, and position `n` follows step `n`.
 * Positions and times outside the run count as its nearest end.
 */
export interface Run {
  outline(): Outline;
  momentAt(position: number): Moment;
  /** The last position whose time is not after `time`. */
  positionAt(time: number): number;
  /** The nearest position in that direction at which more happens than a timer advancing. */
  beside(position: number, direction: 1 | -1): number;
  /** Begins a new future with each edit in turn. Only a run whose outline `isEditable` has it. */
  edit?(edits: readonly Edit[]): void;
}

/** A run as a whole. */
export interface Outline {
  readonly title: string;
  /** The last position. That of an editable run grows as it is played. */
  readonly length: number;
  /** How much of the run's time passes in a second at normal speed. */
  readonly rate: number;
  /** Ascending by position. */
  readonly marks: readonly Mark[];
  /** The parts of a story, in order; otherwise empty. */
  readonly chapters: readonly Chapter[];
  /** How the run ends; undefined if it goes on for as long as it is played. */
  readonly ending: Ending | undefined;
  readonly isEditable: boolean;
}

/** A position that is worth a visit. */
export interface Mark {
  readonly position: number;
  readonly kind: "elected" | "crash" | "edit" | "failure";
  readonly text: string;
}

/** What a story says about the steps after position `from`, up to position `to`. */
export interface Chapter {
  readonly from: number;
  readonly to: number;
  readonly text: string;
}

/** The end of a run. */
export interface Ending {
  /** A whole sentence. */
  readonly text: string;
  /** Where something went wrong; undefined if nothing did. */
  readonly failure: Failure | undefined;
}

/** What broke, and where. */
export interface Failure {
  readonly position: number;
  /** As `quorate sim` calls it: `I7`, `liveness no-leader`. */
  readonly name: string;
}

/** A position of a run. */
export interface Moment {
  readonly position: number;
  readonly time: number;
  /** The time of the next position; undefined at the end. */
  readonly nextTime: number | undefined;
  readonly scene: Scene;
  /** The node that took the step that led here, or `none`. */
  readonly node: NodeId;
  /**
   * The step that led to this position as one line of text, followed by lines for its consequences.
   */
  readonly lines: readonly string[];
  readonly rule: Rule | undefined;
  /** Whether a client writes steadily. */
  readonly hasClient: boolean;
}

/** The rule of Raft that explains a step. */
export interface Rule {
  /** Where it is written: `§5.2`, `thesis §9.6`. */
  readonly source: string;
  /** A few words: `One vote per term`. */
  readonly name: string;
  /** One or two plain sentences about this very step, for somebody who does not know Raft. */
  readonly text: string;
}
