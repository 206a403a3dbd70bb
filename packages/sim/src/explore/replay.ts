import { at, describeMessage } from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import { check } from "./ghost-state.ts";
import type { HostState } from "./host-state.ts";
import type { HostInput } from "./host-step.ts";
import type { HostTable } from "./host-table.ts";

/** One step of the group: the host at `slot`, which belongs to node `slot + 1`, received `input`. */
export interface GroupStep {
  readonly slot: number;
  readonly input: HostInput;
}

/** The result of a schedule. */
export interface Replayed {
  /** What the last step violated. */
  readonly violation: Violation | undefined;
  /** The steps that were taken, one per line. */
  readonly lines: readonly string[];
}

/**
 * Takes `steps` one after the other from the start of a group, and stops at the first that violates an
 * invariant. Returns undefined if a step is not possible, because nobody sent the message, or the node cannot
 * do that. A message may be delivered any number of times.
 */
export function replay(hostTable: HostTable, steps: readonly GroupStep[]): Replayed | undefined {
  const hosts = [...hostTable.first()];
  const sent = new Set<number>();
  const lines: string[] = [];
  let { ghostState } = hostTable.start;
  for (const step of steps) {
    const { slot, input } = step;
    const host = at(hosts, slot);
    lines.push(...describeStep(step, hostTable.hosts.at(host)));
    try {
      const transition = hostTable.take(host, input, sent);
      if (transition === undefined) return undefined;
      hosts[slot] = transition.host;
      for (const id of transition.sent) sent.add(id);
      const after = hosts.map((id) => hostTable.hosts.at(id));
      ghostState = check(ghostState, slot + 1, transition.facts, after);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { violation: error, lines };
    }
  }
  return { violation: undefined, lines };
}

/**
 * A step as readable lines: `campaign n1`, `persist n1`, `deliver n1 -> n2 heartbeat …`. A crash says how
 * many of the uncertain writes survive, and the start that follows it has its own line.
 */
function describeStep({ slot, input }: GroupStep, host: HostState): readonly string[] {
  const node = `n${slot + 1}`;
  switch (input.kind) {
    case "deliver":
      return [`deliver ${describeMessage(input.message)}`];
    case "crash": {
      const { length } = host.writes;
      const kept = length === 0 ? "" : ` keep=${input.keep}/${length}`;
      return [`crash ${node}${kept}`, `start ${node}`];
    }
    case "change":
      return [`change ${node} ${input.changes.map(({ kind, id }) => `${kind}=${id}`).join(" ")}`];
    default:
      return [`${input.kind} ${node}`];
  }
}
