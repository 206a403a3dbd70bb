import type { NodeId } from "@quorate/core";
import type { Finding } from "@quorate/runtime";

/** How many groups a finding or an error names. */
const nameCountMax = 3;
/** How many groups a finding lists in its field `groups`. */
const listedCountMax = 1000;

type Groups = readonly (string | { readonly name: string })[];

function namesOf(groups: Groups, countMax: number): string[] {
  return groups.slice(0, countMax).map((group) => (typeof group === "string" ? group : group.name));
}

/** The field of a finding that lists `groups`, unless there are none. */
export function listing(groups: Groups): Pick<Finding, "groups"> {
  return groups.length === 0 ? {} : { groups: namesOf(groups, Infinity) };
}

/** `finding`, with no more groups than a host tells. */
export function limited(finding: Finding): Finding {
  return { ...finding, ...listing(finding.groups?.slice(0, listedCountMax) ?? []) };
}

/** Any number of groups, or their names, as part of a sentence. */
export function groupsNamed(groups: Groups): string {
  const names = namesOf(groups, nameCountMax).map((name) => JSON.stringify(name));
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
