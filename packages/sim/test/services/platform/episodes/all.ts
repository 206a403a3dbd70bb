import type { EpisodeName } from "../episode-names.ts";
import type { Platform } from "../platform.ts";
import { breakTarget, loseAll, loseAllBesideFaultyTarget } from "./backups.ts";
import {
  deployOutOfReach,
  partitionAtRandom,
  partitionOneSided,
  passAddress,
  rollWithCopies,
} from "./confusion.ts";
import {
  crash,
  crashLoop,
  crashNewcomer,
  killAll,
  killMajority,
  killMinority,
  loseMajority,
  restartBeforeSlot,
  takeDown,
} from "./crashes.ts";
import {
  deploy,
  deployNewVersion,
  recreate,
  restartOften,
  roll,
  scale,
  stopTogether,
  surge,
} from "./deploys.ts";
import {
  breakComputers,
  cutOff,
  pause,
  setTimeOfDay,
  split,
  startSecondSet,
  turmoil,
} from "./faults.ts";
import {
  crashInTurns,
  loseMachinesAtRandom,
  loseVoterAndTarget,
  replaceUnseen,
  shareTarget,
  turmoilBesideFaultyTarget,
} from "./misleading.ts";
import { orderWithoutTarget, probeImpatiently, suspendMajority } from "./mistakes.ts";
import { moveToUnreadableTarget, moveWhileLeaving, returnToFormerTarget } from "./moves.ts";
import { leaveStraggler, putDisksBack, returnAfterRelease, returnLate } from "./old-directories.ts";
import {
  crashBesideOne,
  drain,
  killApart,
  rollByKills,
  rollOutOfCrashesInTurns,
  rollOutOfCrashLoop,
  surgeByKills,
} from "./rudeness.ts";
import { blockEachLeader, blockLoops, slowDownAnswers, slowDownDisks } from "./slowness.ts";
import { leadersOf, victimOf } from "./steps.ts";
import {
  demandNoElection,
  exitAtClaims,
  hangApplication,
  killThread,
  stallMember,
} from "./threads.ts";
import {
  emptyTarget,
  forgetMount,
  moveAfterTrial,
  moveTarget,
  restoreWithoutMount,
  useStrangersTarget,
} from "./wrong-targets.ts";

const hourMs = 3_600_000;

/** What happens in each episode. An episode begins on a healed platform, and leaves one that can heal. */
export const episodes: Readonly<Record<EpisodeName, (platform: Platform) => Promise<void>>> = {
  "rolling-deploy": deploy,
  "new-version": deployNewVersion,
  roll,
  surge,
  recreate,
  scale,
  "joint-stop": stopTogether,
  "frequent-restarts": restartOften,

  crash: (platform) =>
    crash(platform, [victimOf(platform)], platform.draw.pick([100, 2000, 20_000])),
  "leader-killed": (platform) => crash(platform, leadersOf(platform), 20_000),
  "crash-loop": (platform) => crashLoop(platform, platform.version),
  // The other version starts only where the healthy processes outnumber it.
  "crash-loop-of-new-version": (platform) =>
    crashLoop(platform, platform.running.length < 3 ? platform.version : 3 - platform.version),
  "crash-loop-of-newcomer": crashNewcomer,
  "restarts-before-slot": restartBeforeSlot,
  "kill-minority": killMinority,
  "kill-majority": killMajority,
  "no-majority": loseMajority,
  "restart-all": killAll,
  "all-restarted": (platform) => crash(platform, platform.members, platform.draw.pick([100, 5000])),
  "all-down": (platform) => takeDown(platform, platform.members, 70_000),

  "roll-by-kills": rollByKills,
  "surge-by-kills": surgeByKills,
  "kills-apart": killApart,
  "crash-beside-one": crashBesideOne,
  "roll-out-of-crash-loop": rollOutOfCrashLoop,
  drain,
  "deploy-out-of-reach": deployOutOfReach,
  "long-partition": partitionAtRandom,
  "passed-address": passAddress,
  "copied-directory": (platform) => rollWithCopies(platform),

  exit: exitAtClaims,
  "hung-application": hangApplication,
  "stalled-member": stallMember,
  "thread-death": killThread,

  "all-lost": loseAll,
  "faulty-target": breakTarget,
  "all-lost-beside-faulty-target": loseAllBesideFaultyTarget,

  "one-sided-partition": partitionOneSided,
  "dead-machines": loseMachinesAtRandom,
  "replaced-unseen": replaceUnseen,
  "shared-target": shareTarget,
  "crashes-in-turns": crashInTurns,
  "voter-and-target-lost": loseVoterAndTarget,
  "turmoil-beside-faulty-target": turmoilBesideFaultyTarget,
  straggler: leaveStraggler,
  "late-directories": returnLate,
  "disks-put-back": putDisksBack,
  "return-after-release": returnAfterRelease,

  "move-to-empty-target": (platform) => moveTarget(platform, "empty"),
  "move-to-copied-target": (platform) => moveTarget(platform, "copied"),
  "move-to-tried-target": moveAfterTrial,
  "target-of-stranger": useStrangersTarget,
  "target-per-machine": forgetMount,
  "emptied-target": emptyTarget,
  "order-without-target": orderWithoutTarget,
  "suspended-machines": suspendMajority,
  "impatient-probe": probeImpatiently,

  "move-while-leaving": moveWhileLeaving,
  "move-to-unreadable-target": moveToUnreadableTarget,
  "return-to-former-target": returnToFormerTarget,
  "restore-without-mount": restoreWithoutMount,
  "roll-out-of-crashes-in-turns": rollOutOfCrashesInTurns,

  "blocked-loops": (platform) => demandNoElection(platform, () => blockLoops(platform)),
  "hopeless-task": blockEachLeader,
  "slow-answers": (platform) => slowDownAnswers(platform, 300),
  "slower-answers": (platform) => slowDownAnswers(platform, 1100),
  "slow-disks": slowDownDisks,

  "cut-off": cutOff,
  pause,
  split,
  "second-set": startSecondSet,
  turmoil,
  "faulty-computers": breakComputers,
  "wrong-time-of-day": (platform) => {
    const { draw, members } = platform;
    const chosen = draw.chance(500) ? members : [draw.pick(members)];
    const restart = () =>
      draw.chance(400) ? takeDown(platform, platform.members, 100) : deploy(platform);
    return setTimeOfDay(platform, chosen, draw.pick([-5, 3, 30]) * hourMs, restart);
  },
  "all-restarted-ahead": (platform) =>
    setTimeOfDay(platform, platform.members, 3 * hourMs, () =>
      takeDown(platform, platform.members, 100),
    ),
};

/** The episodes that must never cost a group of three or more its majority. */
export const ordinaryDeploys: ReadonlySet<EpisodeName> = new Set([
  "rolling-deploy",
  "new-version",
  "roll",
  "surge",
  "exit",
  "roll-by-kills",
  "kills-apart",
]);

/** The episodes that take a majority away for good, or make it seem so. */
export const losses: ReadonlySet<EpisodeName> = new Set([
  "surge-by-kills",
  "roll-out-of-crash-loop",
  "long-partition",
  "kill-majority",
  "one-sided-partition",
  "dead-machines",
  "replaced-unseen",
  "crashes-in-turns",
  "straggler",
  "late-directories",
  "order-without-target",
  "suspended-machines",
  "impatient-probe",
  "roll-out-of-crashes-in-turns",
]);

/**
 * The episodes that can leave instances without a leader for so long that they may continue as a
 * new group.
 */
export const longOutages: ReadonlySet<EpisodeName> = new Set([
  "recreate",
  "kill-majority",
  "no-majority",
  "restart-all",
  "pause",
  "split",
  "faulty-computers",
  "stalled-member",
  "thread-death",
]);
