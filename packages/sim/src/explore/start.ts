import { assert, at, type NodeId } from "@quorate/core";
import type { Bound } from "./bound.ts";
import { check, emptyGhostState, type GhostState } from "./ghost-state.ts";
import { type HostState, newHost } from "./host-state.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";

/** The state in which a search begins. No message is in flight. */
export interface Start {
  readonly hosts: readonly HostState[];
  readonly ghostState: GhostState;
}

/** A group that still has messages in flight after so many steps will never come to rest. */
const stepCountMax = 1000;

/** Returns nodes that have never run. With `isLed`, they then elect node 1, which adds the `learners`. */
export function startOf({ nodes, isLed, learners = [] }: Bound, rules: HostRules): Start {
  const hosts = Array.from({ length: nodes }, (_, slot) =>
    newHost(slot + 1, rules.voters, rules.create),
  );
  let ghostState = emptyGhostState;
  const settle = (first: HostInput): void => {
    const steps: (readonly [NodeId, HostInput])[] = [[1, first]];
    for (const [id, input] of steps) {
      assert(steps.length < stepCountMax, "a group without faults comes to rest");
      const prompt = { ...rules, gatherMax: 1, writesMax: 0 };
      const { host, sent, facts } = stepHost(at(hosts, id - 1), input, prompt);
      hosts[id - 1] = host;
      ghostState = check(ghostState, id, facts, hosts);
      for (const message of sent) steps.push([message.to, { kind: "deliver", message }]);
    }
  };
  if (isLed === true) {
    settle({ kind: "campaign" });
    for (const id of learners) settle({ kind: "change", changes: [{ kind: "add-learner", id }] });
    settle({ kind: "heartbeat" });
  }
  return { hosts, ghostState };
}
