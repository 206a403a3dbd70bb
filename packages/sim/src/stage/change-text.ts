import {
  type ConfChange,
  type MemberChange,
  newConfChange,
  type NodeId,
  type Transition,
} from "@quorate/core";
import type { LineParser } from "../engine/line-parser.ts";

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
export function changeText({ transition, changes }: ConfChange): string {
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
