import { join } from "node:path";
import { type InspectedDataDir, type RecoveryPlan, shellWord } from "@quorate/node";
import { isOfWitness } from "@quorate/runtime";
import { describeConfState, describeOrigin } from "../group/member-command.ts";

/** The texts of a recovery. */

/** One survivor, for comparing it with others on other machines. */
export function renderSurvivor(found: InspectedDataDir): string {
  const { path, log, confState, holder } = found;
  const { identity, last, hardState, snapshots, damages } = log;
  const newest = snapshots.find(({ isNewest }) => isNewest)?.stored.snapshot.index ?? 0;
  const lines = [
    `node ${identity?.nodeId ?? "unknown"} of ${identity?.clusterId ?? "unknown"}: last entry ` +
      `${last.term}/${last.index}, committed up to ${hardState.commitIndex}, snapshot ${newest}, ` +
      `term ${hardState.term}`,
    `  ${path}; ${describeConfState(confState)}; origin ${describeOrigin(found.origin)}`,
  ];
  if (holder !== undefined) lines.push("  running: stop it before you recover from it");
  for (const { message } of damages) lines.push(`  damaged, so its log ends here: ${message}`);
  if (isOfWitness(log.incarnation)) {
    lines.push("  a witness: it has no state, so no group can be recovered from it");
  } else if (identity !== undefined) {
    const told = found.trail.map(({ term, index }) => `${term}/${index}`);
    if (damages.length > 0) told.push("damaged");
    lines.push(`  on another machine, pass this as: --other ${identity.nodeId}=${told.join(",")}`);
  }
  return lines.join("\n");
}

/** How to compare survivors on several machines. */
export const rule: string =
  "Continue from the node whose last entry has the highest term and, if several do, the highest index,\n" +
  "unless recover, given the others, says that another node has entries known to be committed.";

/** What will be done, and what that means. */
export function renderPlan(plan: RecoveryPlan, into: string): string {
  const { from, oldClusterId, clusterId, id, lastIndex, certainIndex, snapshot } = plan;
  const first = snapshot?.snapshot.index;
  const state = first === undefined ? "" : ` It starts from the snapshot at ${first}.`;
  return [
    `Group ${oldClusterId}: ${describeConfState(plan.confState)}, as far as is known here.`,
    ...plan.survivors.map((survivor) => {
      const { last, commitIndex } = survivor;
      const mark = survivor === from ? "  <- continues" : "";
      return (
        `  node ${survivor.id}: last entry ${last.term}/${last.index}, ` +
        `committed up to ${commitIndex}, ${survivor.path}${mark}`
      );
    }),
    `Lost: ${lostOf(plan)}.`,
    "",
    `Certain:   all entries up to ${certainIndex} were committed, and are kept.`,
    `Undecided: ${undecided(certainIndex, lastIndex)}`,
    `Lost:      ${whatIsLost(plan)}`,
    "",
    `${into} becomes node ${id} of a new group, ${clusterId}, with all entries up to ${lastIndex} and ` +
      `no other member.${state} No node of ${oldClusterId} can talk to it. ${from.path} is not changed.`,
  ].join("\n");
}

function lostOf({ lostVoters, confState }: RecoveryPlan): string {
  const count = new Set([...confState.voters, ...confState.votersOutgoing]).size;
  if (count === 0) return "unknown, since the voters are not known";
  return `${lostVoters.length} of ${count} voters, ${lostVoters.join(", ")}`;
}

function undecided(certainIndex: number, lastIndex: number): string {
  const first = certainIndex + 1;
  if (first > lastIndex) return "nothing.";
  if (first === lastIndex) {
    return `entry ${first} is kept as well, though it may never have been acknowledged.`;
  }
  return (
    `entries ${first} to ${lastIndex} are kept as well, though they may never have been ` +
    "acknowledged."
  );
}

function whatIsLost({ certainIndex, commitIndex, mayBeLost, from }: RecoveryPlan): string {
  if (!mayBeLost) {
    return "nothing that was acknowledged: the lost voters were not a majority by themselves.";
  }
  const sentences = [];
  if (certainIndex < commitIndex) {
    sentences.push(
      `entries ${certainIndex + 1} to ${commitIndex} were committed, but are given up.`,
    );
  }
  if (from.log.damages.length > 0) {
    sentences.push(
      "whatever followed the damage, which may also have replaced entries that are kept.",
    );
  }
  sentences.push(
    `whatever was acknowledged after entry ${certainIndex} and is not in this log. It is impossible to ` +
      "tell whether there was anything, or how much.",
  );
  return sentences.join("\n           ");
}

/** What to do once the directory exists. */
export function renderNextSteps({ clusterId, id, address }: RecoveryPlan, into: string): string {
  const own = address === "" ? "HOST:PORT" : address;
  return [
    "Start it, then let other nodes join it, each with an empty directory:",
    "",
    serveLine(id, `${id}=${own}`, clusterId, into),
    `${serveLine("ID", "ID=HOST:PORT", clusterId, "EMPTY")} --join URL-OF-THE-FIRST`,
  ].join("\n");
}

/**
 * What to do if the members are programs. A log does not tell whether they are, so this comes first: a server
 * would put its own commands into the log of another state machine.
 */
export function programSteps(
  { clusterId, id, address }: RecoveryPlan,
  into: string,
  isOfInstance: boolean,
): string {
  const own = JSON.stringify(address === "" ? "HOST:PORT" : address);
  const place = isOfInstance ? "" : `id: ${id}, cluster: { ${id}: ${own} }, `;
  const joining = isOfInstance ? "" : " and join: true";
  return [
    "If the members are programs that call startReplica or openStore, stop them all, and start one with these options:",
    "",
    `  ${place}dataDir: ${JSON.stringify(into)}, clusterId: ${JSON.stringify(clusterId)}`,
    "",
    `Others can then join it, each with an empty directory${joining}. Every member needs that clusterId, at every start.`,
    ...(isOfInstance ? [localStep(into)] : []),
    "",
    "The rest is only for the key-value store, and never for a program with a state machine of its own.",
  ].join("\n");
}

/** Local processes have a folder each, and refuse a data directory that has a log itself. */
export function localStep(dataDir: string): string {
  return `With discover: "local", first move its files to ${join(dataDir, "1")}.`;
}

/** The command that starts a fixed member. It is one line, since shells differ in how they continue one. */
export function serveLine(id: number | "ID", cluster: string, name: string, path: string): string {
  const group = `--cluster ${shellWord(cluster)} --cluster-id ${name}`;
  return `  quorate serve --id ${id} ${group} --data-dir ${shellWord(path)} --http HOST:PORT`;
}

/**
 * Tells the operator how to start a group that forms itself, from a directory that holds a group of
 * one.
 */
export function instanceSteps(clusterId: string, dataDir: string): string {
  return [
    "Stop all instances of the old group. Start this one, and then the others with empty directories:",
    "",
    `  quorate serve --discover NAME:PORT --cluster-id ${clusterId} --data-dir ${shellWord(dataDir)}`,
    `  quorate serve --discover NAME:PORT --cluster-id ${clusterId} --data-dir EMPTY`,
    "",
    `From now on, every instance needs that name: in an application, QUORATE_CLUSTER_ID=${clusterId}.`,
  ].join("\n");
}
