import type { NodeId } from "@quorate/core";
import { Violation } from "../../checking/checker.ts";
import type { CallRecord } from "../apps/call.ts";

/** I31 for plain proposals: those of one replica that succeed are in the log in the order of their calls. */
export function checkCallOrder<Query, Answer>(records: readonly CallRecord<Query, Answer>[]): void {
  const latest = new Map<NodeId, { readonly number: number; readonly index: number }>();
  for (const { node, number, ending } of records) {
    if (ending.kind !== "applied") continue;
    const earlier = latest.get(node);
    if (earlier !== undefined && ending.index < earlier.index) {
      const what = `call ${number} at node ${node} is applied at ${ending.index}`;
      throw new Violation(
        "I31",
        `${what}, and the earlier call ${earlier.number} at ${earlier.index}`,
      );
    }
    latest.set(node, { number, index: ending.index });
  }
}
