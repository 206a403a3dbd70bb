import {
  type FormingStatus,
  instancesOf,
  type NextLoss,
  nextLoss,
  type ReplicaStatus,
} from "@quorate/runtime";
import { type FigureMetric, lowest, type Sample } from "./metric.ts";

const phases = ["seeking", "joining", "joined", "stranded"] as const;
const arbiters = ["target", "folders", "none"] as const;
const healths = ["healthy", "behind", "silent"] as const;

/** The metrics of a group that forms itself. They have no values in any other. */
export const formingMetrics: readonly FigureMetric<ReplicaStatus>[] = [
  {
    ...ofInstance(
      "quorate_instance_phase",
      "The phase of this instance: 1 for the current one. It is seeking without a group, joining while it " +
        "copies the data, joined when it is ready, and stranded when it has lost contact with its leader.",
      ["phase"],
      ({ phase }) => phases.map((each) => [Number(each === phase), each]),
    ),
    sound: { phase: "joined" },
  },
  ofInstance("quorate_instance_voter", "Whether this instance is a voter.", [], (_, status) => [
    [Number(status.voters.includes(status.id))],
  ]),
  ofInstance("quorate_instance_leaving", "Whether this instance is leaving.", [], (forming) => [
    [Number(forming.isLeaving)],
  ]),
  {
    ...ofInstance(
      "quorate_instance_events_total",
      "Times this instance founded, joined, was removed, met another group, yielded, continued or left.",
      ["event"],
      ({ eventCounts }) => Object.entries(eventCounts).map(([kind, count]) => [count, kind]),
    ),
    type: "counter",
  },
  ofInstance(
    "quorate_origin_info",
    "Always 1; the label differs for each founding of the group.",
    ["origin"],
    (_, { origin }) => (origin === undefined ? [] : [[1, origin.id]]),
  ),
  ofInstance(
    "quorate_other_group_seen",
    "Whether another group of the same name is in sight.",
    [],
    ({ otherOrigin }) => [[Number(otherOrigin !== undefined)]],
  ),
  ofInstance(
    "quorate_arbiter",
    "What lets the group continue by itself if it loses its majority: 1 for the current kind.",
    ["kind"],
    ({ arbiter }) => arbiters.map((kind) => [Number(kind === arbiter?.kind), kind]),
  ),
  ofInstance(
    "quorate_backup_age_seconds",
    "Age of the state in the group's newest backup. It also grows while nothing is written.",
    [],
    ({ backup }) => (backup?.ageMs === undefined ? [] : [[backup.ageMs / 1000]]),
  ),
  ofInstance(
    "quorate_backup_unsaved_entries",
    "Number of applied entries that no backup of the group covers.",
    [],
    ({ backup }, { appliedIndex }) =>
      backup === undefined ? [] : [[Math.max(0, appliedIndex - (backup.index ?? 0))]],
  ),
  ofInstance(
    "quorate_backup_failing",
    "Whether the group's backups keep failing.",
    [],
    ({ backup }) => (backup === undefined ? [] : [[Number(backup.failure !== undefined)]]),
  ),
  ofGroup(
    "quorate_instances",
    "Number of members, by role and health. The role standby means learner.",
    ["role", "health"],
    (_, status) => {
      const instances = instancesOf(status);
      return [true, false].flatMap((isVoter) =>
        healths.map((health) => {
          const those = instances.filter((one) => one.isVoter === isVoter && one.health === health);
          return [those.length, isVoter ? "voter" : "standby", health] as const;
        }),
      );
    },
  ),
  ofGroup("quorate_leaving_instances", "Number of members that are leaving.", [], (_, status) => [
    [instancesOf(status).filter(({ isLeaving }) => isLeaving).length],
  ]),
  lowest(
    ofGroup(
      "quorate_spare_voters",
      "How many voters may fail at once without stopping the group. Absent while no leader answers.",
      [],
      ({ spareCount }) => [[spareCount]],
    ),
  ),
  ofGroup(
    "quorate_ready_standbys",
    "Number of learners that could become voters now.",
    [],
    (loss) => [[loss.ready.length]],
  ),
  ofGroup(
    "quorate_fatal_places",
    "Number of zones, and of hosts, whose loss alone would stop the group.",
    ["kind"],
    ({ fatalZones, fatalHosts }) => [
      [fatalZones.length, "zone"],
      [fatalHosts.length, "host"],
    ],
  ),
];

function ofInstance(
  name: string,
  help: string,
  labels: readonly string[],
  read: (forming: FormingStatus, status: ReplicaStatus) => readonly Sample[],
): FigureMetric<ReplicaStatus> {
  return {
    name,
    type: "gauge",
    help,
    labels,
    read: (status) => (status.forming === undefined ? [] : read(status.forming, status)),
  };
}

/** An instance that no leader answers knows nothing of the others, and gives no value. */
function ofGroup(
  name: string,
  help: string,
  labels: readonly string[],
  read: (loss: NextLoss, status: ReplicaStatus) => readonly Sample[],
): FigureMetric<ReplicaStatus> {
  return ofInstance(name, help, labels, (_, status) => {
    const loss = nextLoss(status);
    return loss === undefined ? [] : read(loss, status);
  });
}
