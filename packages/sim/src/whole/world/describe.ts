import type { NodeId } from "@quorate/core";
import type { ReplicaEvent } from "@quorate/runtime";
import type { CallRecord } from "../apps/call.ts";
import type { OperationRecord } from "./operators.ts";

/** What a replica reports, as one line. */
export function describeEvent(node: NodeId, event: ReplicaEvent): string {
  return `n${node} ${event.kind}${"error" in event ? `: ${event.error.message}` : ""}`;
}

/** How a call ended, as one line. */
export function describeCall<Query, Answer>(record: CallRecord<Query, Answer>): string {
  const { number, node, call, ending } = record;
  const code = "code" in ending ? ` ${ending.code}` : "";
  return `call ${number} at n${node}, ${call.label ?? call.kind}: ${ending.kind}${code}`;
}

/** The different ways in which `calls` ended, as in `read failed unavailable and write unknown timeout`. */
export function describeEndings(
  calls: readonly {
    readonly call: { readonly kind: string };
    readonly ending: { readonly kind: string; readonly code?: string | undefined };
  }[],
): string {
  const ways = calls.map(({ call, ending: { kind, code = "" } }) =>
    `${call.kind} ${kind} ${code}`.trimEnd(),
  );
  return [...new Set(ways)].sort().join(" and ");
}

/** How an operation ended, as one line. */
export function describeOperation({ operation, ending }: OperationRecord): string {
  const code = "code" in ending ? ` ${ending.code}` : "";
  const what = operation.kind === "change" ? operation.wish : operation.kind;
  return `n${operation.node} ${what}: ${ending.kind}${code}`;
}
