import { type NodeId, pointerTo } from "@quorate/core";
import { deservesNotice, type Finding, sectionOfFinding, type Severity } from "@quorate/runtime";
import colors from "picocolors";

const paint: Record<Severity, (text: string) => string> = {
  error: colors.red,
  warning: colors.yellow,
  info: colors.cyan,
};

/** What is the case, what to do and, if something is wrong, where the manual helps: a line for each. */
export function linesOf(
  { severity, code, message, remedy }: Finding,
  saidBy: readonly NodeId[],
): string[] {
  const source = saidBy.length < 2 ? "" : ` (reported by nodes ${saidBy.join(", ")})`;
  const lines = [`${paint[severity](severity)} ${code}: ${message}${source}`];
  if (remedy !== "") lines.push(`  to do: ${remedy}`);
  if (deservesNotice({ code, severity })) lines.push(`  see: ${pointerTo(sectionOfFinding(code))}`);
  return lines;
}
