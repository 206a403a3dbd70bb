import { type Finding, ranked } from "@quorate/runtime";
import type { GroupTrouble } from "../api/overview.ts";
import { downIn, type HostFacts, spareOf } from "./facts.ts";
import { ofProcess } from "./summary.ts";

/**
 * What is wrong with each group, most serious first. A host that is down or late concerns all its groups
 * alike, and would hide the few that are sick. So it counts only for those that it leaves without a majority.
 */
export function troublesIn(facts: HostFacts, findings: readonly Finding[]): GroupTrouble[] {
  const down = downIn(facts);
  const stopped = facts.groups.filter(
    ({ voters }) => voters.some((id) => down.has(id)) && spareOf(voters, down) < 0,
  );
  const ofGroups = ranked([
    ...findings.filter(
      ({ code, severity }) => severity !== "info" && code !== "host_down" && !ofProcess.has(code),
    ),
    {
      code: "no_majority",
      severity: "error",
      message: "",
      remedy: "",
      groups: stopped.map(({ name }) => name),
    } satisfies Finding,
  ]);
  const byName = new Map(facts.groups.map((group) => [group.name, group]));
  return ofGroups.flatMap(({ code, severity, groups = [] }) =>
    groups.flatMap((name) => {
      const group = byName.get(name);
      if (group === undefined) return [];
      return { name, set: group.set, code, severity, lacksCopy: group.lacksCopy };
    }),
  );
}
