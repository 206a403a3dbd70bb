/*
 * The target, and the third promise. Sending a write, its landing and its answer are three steps, of which the
 * later ones may come at any time or never. That covers a target that is down, is read-only, or is reached by some.
 */

inline send(w, why) {
  writes[w].progress = sent;
  writes[w].purpose = why;
  copyClaim(writes[w].claim, newest)
}

inline beginBackup(state, stateTerm) {
  backups[backupCount].progress = sent;
  backups[backupCount].group = newest.group;
  backups[backupCount].term = stateTerm;
  backups[backupCount].index = newest.saved;
  backups[backupCount].data = state;
  backups[backupCount].kept = newest.kept;
  backupCount++
}

/* A new claim has taken the name that all writes under way wanted, and begins every watch anew. */
inline supersede() {
  for (j : 0 .. LATE) {
    WHEN(writes[j].progress == sent && HAS(conditionalWrite)) forget(j) END
  }
  WHEN(HAS(watchOfClaim)) lapsed = false END;
  unused = false;
  WHEN(HAS(promiseOfClaim)) heard = false END;
  permit.predates = permit.confirmed
}

inline land(w) {
  LAST_EVENT(lateClaim, 3, w == LATE && writes[w].claim.round < record.round);
  copyClaim(newest, writes[w].claim);
  writes[w].progress = landed;
  supersede();
  if
  :: writes[w].purpose == renewal && w != LATE -> lease = true; fromPast = false
  :: writes[w].purpose == saving -> beginBackup(writes[w].data, writes[w].term)
  :: writes[w].purpose == lastRow -> tookLastRow = true
  :: else
  fi;
  unused = GUARD(unusedIfGivenUp, w == LATE) && newest.group != OLD;
  EVENT(restartAfterRelease, 1, newest.released);
  /* Only the answers to the leader and to an instance that takes over change anything. */
  WHEN(w == LATE || newest.group == OLD && (w != leader || writes[w].purpose != renewal)) forget(w) END
}

/* The writer has timed out, or was killed. */
inline abandon(w) {
  EVENT(deadSuccessor, 1, writes[w].progress == landed && writes[w].purpose == takeover);
  WHEN(writes[w].progress == landed && newest.group != OLD && newest.group == writes[w].claim.group) unused = true END;
  WHEN(writes[w].progress == sent && LATE_WRITES)
    EVENT(lateClaim, 1, w == leader);
    EVENT(readOnlyTarget, 1, w == leader);
    EVENT(minorityTarget, 1, w == leader);
    writes[LATE].progress = sent;
    writes[LATE].purpose = writes[w].purpose;
    writes[LATE].data = writes[w].data;
    writes[LATE].term = writes[w].term;
    copyClaim(writes[LATE].claim, writes[w].claim)
  END;
  forget(w)
}

/* The wait outlasts every lease and every permit that was counted from before the claim landed. */
inline lapseClaim() {
  lapsed = true;
  WHEN(HAS(lapseOutlastsLease)) lease = false END;
  WHEN(HAS(permitFromSending)) permit.leased = false END;
  WHEN(permit.predates && (HAS(permitExpires) || permit.needed != 0)) expireConfirmations() END
}

/* Sets `found` to the newest complete backup below `number`, or to the empty one at BACKUPS. */
inline findBackup(number) {
  found = BACKUPS;
  for (k : 0 .. BACKUPS) {
    WHEN(k < number && backups[k].progress == landed) found = k END
  }
  skip
}

/* Has the claim of write w keep the newest backup before it, even if that is still on its way. */
inline keepBackups(w) {
  findBackup(backupCount);
  WHEN(backupCount > 0)
    writes[w].claim.kept = writes[w].claim.kept | BIT((HAS(keepByNumber) -> backupCount : found + 1))
  END
}

hidden byte before, after;

/* The writer of backup b removes all earlier ones that are not kept. No write may vanish from the target by that. */
inline prune(b) {
  scratch = 0;
  for (j : 0 .. BACKUPS) {
    WHEN(IN(j, backups[b].kept)) findBackup(j); scratch = scratch | BIT(found) END
  }
  before = 0; after = 0;
  for (j : 0 .. BACKUPS) {
    WHEN(backups[j].progress == landed)
      before = before | backups[j].data;
      if
      :: j != b && GUARD(pruneEarlier, j < b) && !IN(j, scratch) -> backups[j].progress = pruned
      :: else -> after = after | backups[j].data
      fi
    END
  }
  CHECK(dataKept, after == before)
}
