import {
  type ConfChange,
  describeMessage,
  type LogIndex,
  type MemberChange,
  type Message,
  newConfChange,
  type NodeId,
  none,
  type Transition,
} from "@quorate/core";
import type { LineParser } from "../engine/line-parser.ts";
import { commandNumber } from "./command.ts";

/**
 * Something that happens to one node, with all choices made. A run is a list of steps, and the same steps
 * from the same start give the same run.
 */
export type Step =
  /**
   * The node starts from its disk. `seed` determines its timeouts; its state machine has applied the entries
   * up to `appliedIndex`.
   */
  | {
      readonly kind: "start";
      readonly node: NodeId;
      readonly seed: number;
      /** Whether the node gets no seed, so that `seed` only stands for the system's randomness. @internal */
      readonly isSeedless?: boolean;
      readonly appliedIndex: LogIndex;
    }
  /** The power fails. Of the writes that may be lost, the first `kept` survive. */
  | { readonly kind: "crash"; readonly node: NodeId; readonly kept: number }
  | { readonly kind: "tick"; readonly node: NodeId }
  | { readonly kind: "campaign"; readonly node: NodeId }
  /** The node's host reports that it has lost the connection to `peer`. */
  | { readonly kind: "unreachable"; readonly node: NodeId; readonly peer: NodeId }
  /**
   * A message that was sent arrives, possibly not for the first time. Messages that never arrive are lost.
   */
  | { readonly kind: "deliver"; readonly node: NodeId; readonly message: Message }
  /** A client proposes the command with number `command`, padded to `bytes` bytes. */
  | {
      readonly kind: "propose";
      readonly node: NodeId;
      readonly command: number;
      readonly bytes: number;
    }
  /** A client requests a linearizable read. */
  | {
      readonly kind: "read";
      readonly node: NodeId;
      /** Whether the read begins with `readIndexInTerm`. @internal */
      readonly namesTerm?: boolean;
    }
  /**
   * The host takes a Ready: it sends the messages that may be sent at once, and hands over what must be
   * written and applied.
   */
  | {
      readonly kind: "ready";
      readonly node: NodeId;
      /** Whether the node's commit notices follow those messages. @internal */
      readonly notifies?: boolean;
    }
  /** The host asks for a Ready and throws it away. */
  | { readonly kind: "discard"; readonly node: NodeId }
  /**
   * The disk reports the `count` oldest writes as durable, in a single notice or one for `each`; the messages
   * that waited for them are sent.
   */
  | {
      readonly kind: "persist";
      readonly node: NodeId;
      readonly count: number;
      readonly each: boolean;
    }
  /** The disk reports the `count` oldest writes as durable although they are not: a defect of the disk. */
  | { readonly kind: "lie"; readonly node: NodeId; readonly count: number }
  /** The state machine applies the `count` oldest entries or snapshots that it was given. */
  | { readonly kind: "apply"; readonly node: NodeId; readonly count: number }
  /**
   * The host takes a snapshot of everything that has been applied, and removes the entries that it covers,
   * except for the last `kept`.
   */
  | { readonly kind: "compact"; readonly node: NodeId; readonly kept: number }
  /** The host is told whether the state of a snapshot that it sent to `peer` has arrived. */
  | {
      readonly kind: "report";
      readonly node: NodeId;
      readonly peer: NodeId;
      readonly ok: boolean;
    }
  /** An operator proposes a configuration change. */
  | { readonly kind: "change"; readonly node: NodeId; readonly change: ConfChange }
  /** An operator has leadership transferred to a node, or for `none` to the most up-to-date one. */
  | { readonly kind: "transfer"; readonly node: NodeId; readonly to: NodeId }
  /** The host makes its node stop leading. */
  | { readonly kind: "step-down"; readonly node: NodeId }
  /** The host makes its node forget its leader. */
  | { readonly kind: "forget-leader"; readonly node: NodeId };

/** Every kind of step. The order must never change: the hashes of traces depend on it. */
export const stepKinds: readonly Step["kind"][] = [
  "start",
  "crash",
  "tick",
  "campaign",
  "unreachable",
  "deliver",
  "propose",
  "read",
  "ready",
  "discard",
  "persist",
  "lie",
  "apply",
  "compact",
  "report",
  "change",
  "transfer",
  "step-down",
  "forget-leader",
];

/** One step as one line. */
export function describeStep(step: Step): string {
  const who = `${step.kind} n${step.node}`;
  switch (step.kind) {
    case "start":
      return (
        `${who} seed=${step.seed} applied=${step.appliedIndex}` +
        (step.isSeedless === true ? " seedless=1" : "")
      );
    case "crash":
      return `${who} kept=${step.kept}`;
    case "unreachable":
      return `${who} n${step.peer}`;
    case "deliver":
      return `deliver ${nameMessage(step.message)}`;
    case "propose":
      return `${who} command=${step.command} bytes=${step.bytes}`;
    case "read":
      return step.namesTerm === true ? `${who} in-term` : who;
    case "ready":
      return step.notifies === true ? `${who} notify` : who;
    case "persist":
      return `${who} count=${step.count}${step.each ? " each" : ""}`;
    case "lie":
    case "apply":
      return `${who} count=${step.count}`;
    case "compact":
      return `${who} kept=${step.kept}`;
    case "report":
      return `${who} n${step.peer} ${step.ok ? "ok" : "failed"}`;
    case "change":
      return `${who} ${changeText(step.change)}`;
    case "transfer":
      return step.to === none ? who : `${who} n${step.to}`;
    default:
      return who;
  }
}

/** Identifies a message by its content: within a run, messages with the same name are equal. */
export function nameMessage(message: Message): string {
  const text = describeMessage(message);
  if (message.kind !== "propose") return text;
  // Commands are not printable, and differ only in their numbers.
  return text.replace(/\[.*\]$/, `[${message.commands.map(commandNumber).join(" ")}]`);
}

/**
 * How configuration changes are written in scenarios: `auto +n4 ~n2 -n3`; `auto` alone leaves a joint one.
 */
const marks: Readonly<Record<MemberChange["kind"], string>> = {
  "add-voter": "+",
  "add-learner": "~",
  remove: "-",
};

const transitions: readonly Transition[] = ["auto", "implicit", "explicit"];

/** A change as text, without its context. */
function changeText({ transition, changes }: ConfChange): string {
  return [transition, ...changes.map(({ kind, id }) => `${marks[kind]}n${id}`)].join(" ");
}

/** Parses the output of `changeText`; `known` checks an id. */
export function parseChange(words: LineParser, known: (id: NodeId) => NodeId): ConfChange {
  const transition = words.oneOf(transitions);
  const changes: MemberChange[] = [];
  for (let member = words.marked("+~-"); member !== undefined; member = words.marked("+~-")) {
    const id = known(member.id);
    const kind = member.mark === "+" ? "add-voter" : member.mark === "~" ? "add-learner" : "remove";
    changes.push({ kind, id });
  }
  return newConfChange(changes, transition);
}
