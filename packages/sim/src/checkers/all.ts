import type { RaftOptions } from "@quorate/core";
import type { Disks, Checker } from "../checking/checker.ts";
import { AcknowledgedKept } from "./acknowledged-kept.ts";
import { ChangeDurable } from "./change-durable.ts";
import { CommitDurable } from "./commit-durable.ts";
import { CommitMonotone } from "./commit-monotone.ts";
import { ConfigurationApplied } from "./configuration-applied.ts";
import { ElectedByMajority } from "./elected-by-majority.ts";
import { ElectionSafety } from "./election-safety.ts";
import { IndexOrder } from "./index-order.ts";
import { LeaderAppendOnly } from "./leader-append-only.ts";
import { LeaderCompleteness } from "./leader-completeness.ts";
import { LinearizableReads } from "./linearizable-reads.ts";
import { LogMatching } from "./log-matching.ts";
import { OneChange } from "./one-change.ts";
import { ProgressBounds } from "./progress-bounds.ts";
import { ReadsConfirmed } from "./reads-confirmed.ts";
import { SnapshotSound } from "./snapshot-sound.ts";
import { StateMachineSafety } from "./state-machine-safety.ts";
import { TermMonotone } from "./term-monotone.ts";
import { VotedUpToDate } from "./voted-up-to-date.ts";
import { VoteOnce } from "./vote-once.ts";

/**
 * The checkers of all invariants, for a single run. If an invariant has two, the second detects the cause.
 */
export function newCheckers(disks: Disks, options: RaftOptions): readonly Checker[] {
  return [
    new ElectionSafety(),
    new ElectedByMajority(disks),
    new LeaderAppendOnly(),
    new LogMatching(),
    new LeaderCompleteness(),
    new VotedUpToDate(),
    new StateMachineSafety(),
    new TermMonotone(),
    new VoteOnce(),
    new CommitMonotone(),
    new IndexOrder(),
    new CommitDurable(disks),
    new LinearizableReads(),
    new ReadsConfirmed(),
    new AcknowledgedKept(),
    new ProgressBounds(disks, options),
    new SnapshotSound(),
    new ConfigurationApplied(),
    new ChangeDurable(disks),
    new OneChange(),
  ];
}
