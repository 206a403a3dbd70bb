import { styleText } from "node:util";
import { type NodeId, pointerTo } from "@quorate/core";
import { deservesNotice, type Finding, sectionOfFinding } from "@quorate/runtime";

const colors = { error: "red", warning: "yellow", info: "cyan" } as const;

/** What is the case, what to do and, if something is wrong, where the manual helps: a line for each. */
export function linesOf(
  { severity, code, message, remedy }: Finding,
  saidBy: readonly NodeId[],
): string[] {
  const source = saidBy.length < 2 ? "" : ` (reported by nodes ${saidBy.join(", ")})`;
  const lines = [`${styleText(colors[severity], severity)} ${code}: ${message}${source}`];
  if (remedy !== "") lines.push(`  to do: ${remedy}`);
  if (deservesNotice({ code, severity })) lines.push(`  see: ${pointerTo(sectionOfFinding(code))}`);
  return lines;
}
