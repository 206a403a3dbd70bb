import { type MessageKind, type NodeId, none } from "@quorate/core";
import type { Cast } from "../stage/cast.ts";
import { describeStep, type Step } from "../stage/step.ts";

/**
 * One line of a script. It is a step, except that messages are identified by their text, and that a healed
 * cluster may be required to converge.
 */
export type Line = Exclude<Step, { readonly kind: "deliver" }> | Delivery | Convergence;

/** Everything is healed, and the cluster must converge. */
export interface Convergence {
  readonly kind: "converge";
  /** The first of `members`. */
  readonly node: NodeId;
  readonly members: readonly NodeId[];
  /** The member that the nodes outside `members` can still reach, or `none`. */
  readonly bridge: NodeId;
  readonly seed: number;
  /** The maximum time that a message travels from then on, in units. */
  readonly delayMax: number;
}

/** The maximum time that a message travels unless a scenario says otherwise, in units. */
export const usualDelayMax = 5;

/** A message arrives: the one with the same text, or otherwise the last of its kind that is in flight. */
export interface Delivery {
  readonly kind: "deliver";
  readonly from: NodeId;
  readonly node: NodeId;
  readonly message: MessageKind;
  /** The text of the message, as `nameMessage` returns it. */
  readonly text: string;
}

/** A run in written form: who takes part, what happens, line by line, and the expected result. */
export interface Scenario {
  /** A description for people, without the `#`. */
  readonly comments: readonly string[];
  readonly cast: Cast;
  /** Whether hosts do all their pending work after each line, without being told to. */
  readonly auto: boolean;
  /** The name of the failure that is expected at the end, or "holds" if none is. */
  readonly expect: string;
  readonly lines: readonly Line[];
  /**
   * Each block of comments after the head, as one line; missing if there is none. `before` is the offset in
   * `lines` of the line that follows it, or their number at the end. They are among the `comments` too.
   */
  readonly notes?: readonly { readonly before: number; readonly text: string }[];
}

/** A line for a step that was taken. */
export function lineOf(step: Step): Line {
  if (step.kind !== "deliver") return step;
  const { from, kind } = step.message;
  const text = describeStep(step).slice("deliver ".length);
  return { kind: "deliver", from, node: step.node, message: kind, text };
}

/** A scenario as text. Successive ticks of one node share a line. */
export function printScenario({ comments, cast, auto, expect, lines }: Scenario): string {
  const options = Object.entries(cast.raft).map(([name, value]) => ` ${name}=${String(value)}`);
  const script: string[] = [];
  for (let offset = 0; offset < lines.length; offset++) {
    const line = lines[offset];
    if (line === undefined) break;
    let count = 1;
    while (line.kind === "tick" && isTickOf(lines[offset + 1], line.node)) {
      count += 1;
      offset += 1;
    }
    script.push(count > 1 ? `tick n${line.node} count=${count}` : describeLine(line));
  }
  return [
    ...comments.map((comment) => `# ${comment}`.trimEnd()),
    "level core",
    ...(options.length > 0 ? [`raft${options.join("")}`] : []),
    ...cast.hosts.map(({ door, machine, joins }, offset) => {
      return `node n${offset + 1} ${door} ${machine}${joins ? " joins" : ""}`;
    }),
    ...(cast.flaw === "none" ? [] : [`flaw ${cast.flaw}`]),
    ...(auto ? ["host auto"] : []),
    `expect ${expect}`,
    "",
    ...script,
    "",
  ].join("\n");
}

/** One line as text. */
export function describeLine(line: Line): string {
  switch (line.kind) {
    case "deliver":
      return `deliver ${line.text}`;
    case "converge":
      return [
        `converge ${line.members.map((id) => `n${id}`).join(" ")} seed=${line.seed}`,
        ...(line.bridge === none ? [] : [`bridge=${line.bridge}`]),
        ...(line.delayMax === usualDelayMax ? [] : [`delay=${line.delayMax}`]),
      ].join(" ");
    default:
      return describeStep(line);
  }
}

function isTickOf(line: Line | undefined, node: NodeId): boolean {
  return line?.kind === "tick" && line.node === node;
}
