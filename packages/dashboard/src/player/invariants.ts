/** The names of the invariants, from I1 on, as docs/internals/invariants.md lists them. */
const names: readonly string[] = [
  "Election Safety",
  "Leader Append-Only",
  "Log Matching",
  "Leader Completeness",
  "State Machine Safety",
  "Term Monotone",
  "One Vote per Term",
  "Commit Monotone",
  "Index Order",
  "Durable Commit",
  "Linearizable Reads",
  "Acknowledged Kept",
  "Progress Bounds",
  "Snapshot Stands In",
  "Configuration Applied",
  "One Change at a Time",
  "Applied Once",
  "Store Linearizable",
  "Watches Complete",
  "Leases Never Early",
  "Format Agreed",
  "Locks Exclusive",
  "Slots Once",
  "Access Checked",
  "One Origin",
  "Ids Once",
  "Writes Outlast Instances",
  "Growth Across Origins",
  "One Group Acknowledges",
  "Tolerance Bounded",
  "Writes in Order",
];

/** The name of a failure, and that of its invariant if it is one: `I7 One Vote per Term`. */
export function titleOfFailure(name: string): string {
  const title = /^I\d+$/.test(name) ? names[Number(name.slice(1)) - 1] : undefined;
  return title === undefined ? name : `${name} ${title}`;
}
