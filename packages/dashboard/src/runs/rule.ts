import type { Happening } from "./happening.ts";
import type { Rule } from "./run.ts";

/** The rule that explains a step; undefined if there is nothing to explain. */
export function ruleOf({ before, after }: Happening): Rule | undefined {
  if (before.status?.role === "leader" || after.status?.role !== "leader") return undefined;
  return { source: "§5.2", name: "A majority elects", text: `Node ${after.id} leads.` };
}
