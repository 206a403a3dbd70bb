import { bootstrapMutants } from "./bootstrap-mutants.ts";
import { campaignMutants } from "./campaign-mutants.ts";
import { changeMutants } from "./change-mutants.ts";
import { readMutants, writeMutants } from "./client-mutants.ts";
import { compactionMutants } from "./compaction-mutants.ts";
import { deletionMutants } from "./deletion-mutants.ts";
import { digestMutants } from "./digest-mutants.ts";
import { evictionMutants } from "./eviction-mutants.ts";
import { heldMutants } from "./held-mutants.ts";
import { followerReadMutants } from "./follower-read-mutants.ts";
import { arbiterMutants } from "./forming/arbiter.ts";
import { backupMutants } from "./forming/backups.ts";
import { confusionMutants } from "./forming/confusion.ts";
import { foundingMutants } from "./forming/founding.ts";
import { leavingMutants } from "./forming/leaving.ts";
import { lossMutants } from "./forming/loss.ts";
import { rudenessMutants } from "./forming/rudeness.ts";
import { successionMutants } from "./forming/succession.ts";
import { voterMutants } from "./forming/voters.ts";
import { hostMutants } from "./hosts/hosts.ts";
import { identityMutants } from "./identity-mutants.ts";
import { leaseMutants } from "./lease-mutants.ts";
import { memberMutants } from "./member-mutants.ts";
import type { Mutant } from "./mutant.ts";
import { progressMutants } from "./progress-mutants.ts";
import { recyclingMutants } from "./recycling-mutants.ts";
import { doubtMutants } from "./doubt-mutants.ts";
import { repairMutants } from "./repair-mutants.ts";
import { spotMutants } from "./replica-mutants.ts";
import { commitMutants } from "./replication-mutants.ts";
import { retirementMutants } from "./retirement-mutants.ts";
import { sessionMutants } from "./session-mutants.ts";
import { snapshotMutants } from "./snapshot-mutants.ts";
import { logMutants, restartMutants } from "./storage-mutants.ts";
import { accessMutants } from "./store/access.ts";
import { counterMutants } from "./store/counters.ts";
import { deployMutants } from "./store/deploys.ts";
import { expiringKeyMutants } from "./store/expiring-keys.ts";
import { formatMutants } from "./store/formats.ts";
import { jobMutants } from "./store/jobs.ts";
import { expiryMutants } from "./store/leases.ts";
import { lockMutants } from "./store/locks.ts";
import { ruleMutants } from "./store/rules.ts";
import { threadMutants } from "./store/threads.ts";
import { toleranceMutants } from "./store/tolerance.ts";
import { transactionMutants } from "./store/transactions.ts";
import { watchMutants } from "./store/watches.ts";
import { streamMutants } from "./stream-mutants.ts";
import { transferMutants } from "./transfer-mutants.ts";
import { voteMutants } from "./vote-mutants.ts";
import { witnessLogMutants } from "./witness/log.ts";
import { witnessRoleMutants } from "./witness/role.ts";
import { simulatedChangeMutants } from "./witness/simulated-changes.ts";

/** All mutants, in the order in which they are run and shown. */
export const catalogue: readonly Mutant[] = [
  ...voteMutants,
  ...campaignMutants,
  ...commitMutants,
  ...progressMutants,
  ...heldMutants,
  ...restartMutants,
  ...logMutants,
  ...recyclingMutants,
  ...evictionMutants,
  ...doubtMutants,
  ...repairMutants,
  ...deletionMutants,
  ...snapshotMutants,
  ...compactionMutants,
  ...changeMutants,
  ...memberMutants,
  ...retirementMutants,
  ...witnessLogMutants,
  ...witnessRoleMutants,
  ...simulatedChangeMutants,
  ...readMutants,
  ...followerReadMutants,
  ...writeMutants,
  ...sessionMutants,
  ...transferMutants,
  ...leaseMutants,
  ...streamMutants,
  ...identityMutants,
  ...bootstrapMutants,
  ...digestMutants,
  ...spotMutants,
  ...transactionMutants,
  ...watchMutants,
  ...expiryMutants,
  ...formatMutants,
  ...lockMutants,
  ...jobMutants,
  ...deployMutants,
  ...accessMutants,
  ...ruleMutants,
  ...counterMutants,
  ...toleranceMutants,
  ...expiringKeyMutants,
  ...threadMutants,
  ...foundingMutants,
  ...voterMutants,
  ...leavingMutants,
  ...lossMutants,
  ...rudenessMutants,
  ...confusionMutants,
  ...backupMutants,
  ...arbiterMutants,
  ...successionMutants,
  ...hostMutants,
];
