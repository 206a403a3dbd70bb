/* Promises, waivers, and taking over. No step asks discovery, so it may say anything to anybody. */

#define MAY_PROMISE(i) \
  (GUARD(lapse, lapsed) && GUARD(namedVoter, IN(i, newest.named)) && GUARD(waiverBinds, waived[i] < newest.round) && \
   GUARD(noFuturePromise, newest.round <= record.round))

/* A voter takes this step again once it is quiet, and then the promise counts. */
inline promise(i) {
  WHEN(newest.round > promised[i]) promised[i] = newest.round END;
  WHEN(GUARD(quietTime, IN(i, quiet))) heard = true END
}

inline becomeQuiet(i) {
  quiet = quiet | BIT(i);
  WHEN(IN(i, permit.needed) && HAS(confirmationFromSending)) expireConfirmations() END
}

#define MAY_END_PROMISE(i) (promised[i] != 0 && promised[i] < (HAS(promiseUntilClaim) -> written : record.round))

inline endPromise(i) {
  promised[i] = 0;
  quiet = quiet & ~BIT(i)
}

#define MAY_WAIVE(i) (IN(i, record.needed & ~record.named) && GUARD(noWaiverAfterPromise, promised[i] == 0))

inline waive(i) {
  waived[i] = record.round
}

/* The first two rows of the table for taking over. The last row asks only for a lapse, and for what is in sight. */
#define MAY_TAKE_OVER (newest.released || unused || GUARD(lapse, lapsed) && GUARD(promiseFirst, heard))

#define IS_NEWER(log, backup) \
  (backup.group == OLD && (log.term > backup.term || log.term == backup.term && log.index > backup.index))

/* Instance i sends the claim of a new group. `best` is the voter with the best log in sight, or NEWCOMER for none. */
inline takeOver(i, why, best) {
  EVENT(hangingTakeover, 1, why == takeover && i != NEWCOMER && promised[i] != 0);
  send(i, why);
  copyClaim(writes[i].claim, noClaim);
  writes[i].claim.group = newest.group + 1;
  WHEN(HAS(inheritKept)) writes[i].claim.kept = newest.kept END;
  findBackup(backupCount);
  scratch = best != NEWCOMER && HAS(bestLog) && GUARD(newestData, IS_NEWER(applied[best], backups[found]));
  writes[i].data = (scratch -> applied[best].data : backups[found].data);
  WHEN(!wasPutBack)
    CHECK(dataKept, SUBSET(backups[found].data, writes[i].data));
    CHECK(dataKept, best == NEWCOMER || backups[found].group != OLD || SUBSET(applied[best].data, writes[i].data));
    CHECK(dataKept, !newest.released || SUBSET(record.data, writes[i].data))
  END;
  /* Even after a release, a log that seems newer than the backup may be from the past. */
  WHEN((newest.released -> scratch && HAS(keepUnlessRestored) : HAS(keepReplaced))) keepBackups(i) END
}

#define HAS_WON(i) (writes[i].claim.group != OLD && GUARD(claimBeforeLog, writes[i].progress == landed))

/* The new group acknowledges from now on, and has a write of its own. */
inline beginGroup(i) {
  CHECK(oneGroup, running == 0 || tookLastRow);
  EVENT(pausedLeader, 2, !tookLastRow);
  LAST_EVENT(hangingTakeover, 3, i != NEWCOMER && !tookLastRow);
  LAST_EVENT(minorityTarget, 2, i != NEWCOMER && i != leader && CAN_COMMIT && !tookLastRow);
  LAST_EVENT(deadSuccessor, 2, running == 0 && writes[i].purpose == lastRow);
  running = running | BIT(writes[i].claim.group);
  successorData[writes[i].claim.group] = writes[i].data | BIT(WRITES + writes[i].claim.group);
  forget(i)
}

inline saveAsSuccessor() {
  supersede();
  beginBackup(successorData[newest.group], 0)
}
