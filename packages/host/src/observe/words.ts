import type { NodeId } from "@quorate/core";
import { hostOf } from "../api/ids.ts";

/** How many groups a finding or an error names. */
const nameCountMax = 3;

/** Any number of groups, or their names, as part of a sentence. */
export function groupsNamed(groups: readonly (string | { readonly name: string })[]): string {
  const names = groups
    .slice(0, nameCountMax)
    .map((group) => JSON.stringify(typeof group === "string" ? group : group.name));
  if (groups.length === 1) return `the group ${names.join()}`;
  const more = groups.length > nameCountMax ? ` and ${groups.length - nameCountMax} more` : "";
  return `${groups.length} groups (${names.join(", ")}${more})`;
}

/** The group `name`, or else the catalog, as part of a sentence. */
export function placeNamed(name: string | undefined): string {
  return name === undefined ? "the catalog" : groupsNamed([name]);
}

/** The hosts `ids`, as part of a sentence. */
export function hostsNamed(ids: readonly NodeId[]): string {
  return `${ids.length === 1 ? "host" : "hosts"} ${ids.join(", ")}`;
}

/** What a replica says about nodes, said about their hosts: nobody knows a copy by its id. */
export function aboutHosts(text: string): string {
  return text.replaceAll(
    /\b([Nn])ode(s?) (\d+(?:, \d+\b)*)/g,
    (_, first: string, plural: string, ids: string) =>
      `${first === "N" ? "H" : "h"}ost${plural} ${ids.split(", ").map(Number).map(hostOf).join(", ")}`,
  );
}
