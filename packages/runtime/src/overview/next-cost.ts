// What the next loss would cost, for an application's author. The dashboard and `quorate status` both show it.
import type { FormingStatus } from "../api/forming.ts";
import type { GroupUpdate } from "../api/group-update.ts";
import { withOptionNames } from "../api/option-names.ts";
import { continueCommand } from "../explain/arbiter.ts";
import { capitalized, named, span } from "../explain/words.ts";
import type { GroupCondition } from "./condition.ts";
import {
  nameOf,
  nounOf,
  reporterOf,
  type Viewpoint,
  type VoterCounts,
  voterCountsOf,
} from "./health.ts";
import { formingStatuses } from "./members.ts";

/** What one kind of loss would cost. */
export interface Cost {
  readonly tone: GroupCondition["tone"] | "muted";
  /** One sentence. */
  readonly text: string;
  /** Its conditions, and advice. */
  readonly notes: readonly string[];
}

/** What a group does without a majority: the end of a sentence, and its conditions. */
interface Outage {
  readonly clause: string;
  readonly notes: readonly string[];
  /** Whether the group has an arbiter. Unlike the notes, this is also shown while all is well. */
  readonly ofArbiter?: readonly string[];
}

const untilBack = "the group is unavailable until a majority is back with its data";

/** Derives the cost from what the members report. Whatever an older version leaves out is not claimed. */
export function nextCost(
  update: GroupUpdate,
  condition: GroupCondition,
  viewpoint: Viewpoint,
): Cost {
  const noun = nounOf(condition, viewpoint);
  if (condition.blindness !== undefined) {
    return { tone: "muted", text: `Only a running ${noun} of the group can tell.`, notes: [] };
  }
  const voters = voterCountsOf(update, condition);
  if (voters === undefined) {
    return { tone: "muted", text: "This is not known until a group has formed.", notes: [] };
  }
  if (update.members.length === 1 && voters.spare === 0) {
    const text = `There is only one ${noun}, so the group is unavailable whenever it is down.`;
    return { tone: "warning", text, notes: [`With three ${noun}s, any one of them could fail.`] };
  }
  const outage = outageOf(update, condition, voters, noun);
  const { clause, ofArbiter = [] } = outage;
  const notes = update.hasStore === false ? outage.notes.map(withOptionNames) : outage.notes;
  if (!voters.hasMajority) {
    const who = reporterOf(update, condition, viewpoint);
    return {
      tone: "error",
      text: `If every voter that ${who} cannot reach is down, ${clause}.`,
      notes: [
        `If ${who} is only cut off, the rest of the group may still be working.`,
        ...ofArbiter,
        ...notes,
      ],
    };
  }
  const disks = voters.withBadDisk.map(
    (id) =>
      `${capitalized(nameOf(id, condition))} does not count, since its disk is full or stuck.`,
  );
  if (voters.spare < 0) {
    const text = "Too few voters have a working disk, so writes may already fail.";
    return { tone: "error", text, notes: disks };
  }
  if (voters.spare === 0) {
    const text = `If ${lastVoterOf(voters)} is lost, ${clause}.`;
    return {
      tone: "warning",
      text,
      notes: [...disks, ...ofArbiter, ...notes, ...adviceOf(update, voters, noun)],
    };
  }
  if (condition.leader === undefined) {
    return { tone: "muted", text: "This is not known until the group has a leader.", notes: disks };
  }
  const { fatalZones = [], fatalHosts = [] } = condition.forming?.loss ?? {};
  const kind = disks.length > 0 ? `other ${noun}` : noun;
  const which = voters.spare === 1 ? `one ${kind}` : `${voters.spare} ${kind}s`;
  const more = voters.working < voters.all ? " of those that are up" : "";
  return {
    tone: "good",
    text: `Any ${which}${more} can fail: the group keeps working, and loses no data.`,
    notes: [
      ...disks,
      `If ${voters.spare + 1} voters are lost at once, ${clause}.`,
      ...ofArbiter,
      ...fatalZones.map((name) => `A majority depends on the zone ${JSON.stringify(name)}.`),
      ...fatalHosts.map((name) => `A majority depends on the machine ${JSON.stringify(name)}.`),
    ],
  };
}

function lastVoterOf({ all, working, withBadDisk }: VoterCounts): string {
  if (working < all || withBadDisk.length > 0) return "one more voter";
  return all === 1 ? "the only voter" : all === 2 ? "either voter" : "a voter";
}

function adviceOf(update: GroupUpdate, { all, working }: VoterCounts, noun: string): string[] {
  const isTooSmall = working === all && update.members.length < 3;
  return isTooSmall ? [`With three ${noun}s, any one of them could fail.`] : [];
}

/** The order is that in which an instance applies the rules. */
function outageOf(
  update: GroupUpdate,
  condition: GroupCondition,
  voters: VoterCounts,
  noun: string,
): Outage {
  const { forming } = condition;
  if (forming === undefined) return { clause: untilBack, notes: [] };
  const statuses = formingStatuses(update);
  if (statuses.some(({ recovery }) => recovery?.isLocal)) {
    return {
      clause: "the group is unavailable for several seconds, but no data is lost",
      notes: [
        "The processes of a local group continue from their shared data directory. They wait for a " +
          "process that is suspended as a whole, as by Ctrl-Z, but not for a member on its own thread " +
          "while the application is at a breakpoint.",
      ],
    };
  }
  // Before 0.5.0, `onLoss` was the option itself.
  const ordered = statuses.filter(
    ({ onLoss, recovery }) => (recovery?.onLoss ?? onLoss) === "continue",
  );
  if (ordered.length > 0) {
    const waitMs = Math.max(...ordered.map(({ recovery }) => recovery?.lossWaitMs ?? Infinity));
    const who =
      ordered.length < statuses.length ? ordered.map(({ id }) => nameOf(id, condition)) : [];
    return {
      clause: continuedAfter(waitMs === Infinity ? "a while" : `about ${span(waitMs)}`),
      notes: [
        `With QUORATE_ON_LOSS=continue, ${noun}s that were only cut off keep running as a second group.`,
        ...(who.length === 0
          ? []
          : [
              `The group continues only if a survivor has that setting. It is set on ${who.join(", ")}.`,
            ]),
      ],
    };
  }
  const current = [forming.speaker.forming, ...statuses].find(
    (each) => each?.arbiter !== undefined,
  );
  return (
    (current && outageByArbiter(current, voters, noun)) ?? outageOfEarlierVersions(statuses, noun)
  );
}

function outageByArbiter(
  { arbiter, continuesAfterMs = 0, instances }: FormingStatus,
  { down }: VoterCounts,
  noun: string,
): Outage | undefined {
  const command = `run ${continueCommand} in any ${noun}`;
  if (arbiter?.kind === "none") {
    return {
      clause: untilBack,
      ofArbiter: [
        `The group has no arbiter to let it continue by itself, because ${arbiter.reason}. ` +
          `If a majority is gone for good, ${command}.`,
      ],
      notes: ["That command shows what may be lost, and asks before it acts."],
    };
  }
  if (arbiter?.kind !== "target") return undefined;
  const able = arbiter.voters.filter((id) => !down.includes(id));
  const who = able.map((id) => named([id], instances)).join(" or ");
  return {
    clause: continuedAfter(`${span(continuesAfterMs)} or longer`),
    ofArbiter: ["The backup target is the arbiter, which lets the group continue by itself."],
    notes: [
      able.length > 0
        ? `That is certain only if ${who} survives and reaches the target. Otherwise, ${command}.`
        : "That is not certain, because the target names no voter that is up. If a majority is gone " +
          `for good, ${command}.`,
    ],
  };
}

/** Versions before 0.5.0 have neither an arbiter nor the command. */
function outageOfEarlierVersions(statuses: readonly FormingStatus[], noun: string): Outage {
  const waits = statuses.flatMap(({ continuesAfterMs }) => continuesAfterMs ?? []);
  if (waits.length > 0) {
    return {
      clause: continuedAfter(`${span(Math.max(...waits))} or longer`),
      notes: [
        `These ${noun}s run version 0.4.0, whose wait begins once the lost ones are gone from discovery.`,
      ],
    };
  }
  if (statuses.every(({ recovery }) => recovery === undefined)) {
    const note = `These ${noun}s run an older version, which does not report what happens then.`;
    return { clause: "the group is unavailable", notes: [note] };
  }
  return {
    clause: untilBack,
    notes: [
      "This group does not continue by itself. Only if the missing voters are gone for good, " +
        `start one ${noun} with QUORATE_ON_LOSS=continue, which may lose the last writes. ` +
        "If they are still running, that setting creates a second group.",
    ],
  };
}

function continuedAfter(wait: string): string {
  return `the group is unavailable for ${wait}, and the last writes may be lost`;
}
