/** Whether a group has the same members for ever, or forms itself. */
export type Membership = "fixed" | "forming";

/** The episodes that put jobs, locks and leases to the test. */
const serviceEpisodes = [
  "rolling-deploy",
  "new-version",
  "crash",
  "leader-killed",
  "crash-loop",
  "crash-loop-of-new-version",
  "restarts-before-slot",
  "joint-stop",
  "blocked-loops",
  "hopeless-task",
  "slow-answers",
  "slower-answers",
  "slow-disks",
  "frequent-restarts",
  "all-restarted",
  "all-down",
  "no-majority",
  "cut-off",
  "wrong-time-of-day",
  "all-restarted-ahead",
] as const;

/** The episodes that put the group itself to the test. */
export const groupEpisodes = [
  "roll",
  "recreate",
  "kill-majority",
  "restart-all",
  "pause",
  "split",
  "turmoil",
  "faulty-computers",
] as const;

/** The episodes that add or lose members, which only a group that forms itself can take. */
export const formingEpisodes = [
  "surge",
  "scale",
  "kill-minority",
  "crash-loop-of-newcomer",
  "second-set",
] as const;

/** The episodes that do something only if members have threads of their own. */
export const threadEpisodes = [
  "exit",
  "hung-application",
  "stalled-member",
  "thread-death",
] as const;

/** The episodes of a platform that is not polite to a group that forms itself. */
export const rudeEpisodes = [
  "roll-by-kills",
  "surge-by-kills",
  "kills-apart",
  "crash-beside-one",
  "roll-out-of-crash-loop",
  "drain",
  "deploy-out-of-reach",
  "long-partition",
  "passed-address",
  "copied-directory",
] as const;

/** The episodes that do something only if the group has a backup target. */
export const backupEpisodes = [
  "all-lost",
  "faulty-target",
  "all-lost-beside-faulty-target",
] as const;

/** The episodes in which discovery, directories or the backup target mislead about who is gone. */
export const misleadingEpisodes = [
  "one-sided-partition",
  "dead-machines",
  "straggler",
  "late-directories",
  "replaced-unseen",
  "shared-target",
  "crashes-in-turns",
  "disks-put-back",
  "voter-and-target-lost",
  "turmoil-beside-faulty-target",
  "return-after-release",
] as const;

/** The episodes in which a person makes a mistake with a group that has a backup target. */
export const mistakeEpisodes = [
  "move-to-empty-target",
  "move-to-copied-target",
  "move-to-tried-target",
  "target-of-stranger",
  "target-per-machine",
  "emptied-target",
  "order-without-target",
  "suspended-machines",
  "impatient-probe",
] as const;

/** The episodes in which a deploy of a group that has a backup target goes wrong. */
export const troubledDeployEpisodes = [
  "move-while-leaving",
  "move-to-unreadable-target",
  "return-to-former-target",
  "restore-without-mount",
  "roll-out-of-crashes-in-turns",
] as const;

/** Something that the platform does to a service. See `platform/episodes/all.ts`. */
export type EpisodeName = (
  | typeof serviceEpisodes
  | typeof groupEpisodes
  | typeof formingEpisodes
  | typeof threadEpisodes
  | typeof rudeEpisodes
  | typeof backupEpisodes
  | typeof misleadingEpisodes
  | typeof mistakeEpisodes
  | typeof troubledDeployEpisodes
)[number];

/** The episodes that can happen to a group. */
export function episodeNamesOf(membership: Membership): readonly EpisodeName[] {
  const own =
    membership === "forming"
      ? [
          ...rudeEpisodes,
          ...backupEpisodes,
          ...misleadingEpisodes,
          ...mistakeEpisodes,
          ...troubledDeployEpisodes,
        ]
      : [];
  return [...commonEpisodesOf(membership), ...threadEpisodes, ...own];
}

/** The episodes that can happen to a group, on whichever thread its members run. */
export function commonEpisodesOf(membership: Membership): readonly EpisodeName[] {
  return [
    ...serviceEpisodes,
    ...groupEpisodes,
    ...(membership === "forming" ? formingEpisodes : []),
  ];
}
