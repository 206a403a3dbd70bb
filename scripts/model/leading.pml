/* Elections, the lease record, and the leader's claims. */

inline apply(i) {
  copyRecord(applied[i], record)
}

#define IS_BEHIND(i) (applied[i].round != record.round || applied[i].index != record.index)

inline catchUp(i) {
  apply(i);
  EVENT(hangingTakeover, 2, writes[i].progress == sent && writes[i].purpose == takeover && electionCount == 0)
}

/* Commits `record`. The voters in `slow` apply it in a step of their own. */
inline commit(slow) {
  WHEN(BACKUPS > 0 || PAST) record.index++ END;
  for (j : 0 .. 2) {
    WHEN(!IN(j, (slow) | cut) && j != deposed) apply(j) END
  }
  skip
}

#define FOLLOWERS_THAT_LAG (LAGGING & ~BIT(leader))

inline commitRound() {
  record.round++;
  commit(FOLLOWERS_THAT_LAG)
}

inline stepDown(i) {
  WHEN(leader == i) leader = NOBODY; settled = false; written = 0 END;
  WHEN(deposed == i) deposed = NOBODY END
}

inline elect(i) {
  EVENT(lateClaim, 2, leader != i);
  deposed = (DEPOSED && settled && leader != i -> leader : NOBODY);
  /* The member may forward a call to voter 0 without having noticed that it leads in a new term. */
  WHEN(HAS(permitOfTerm) && (HAS(callOfTerm) || i != 0)) voidPermit() END;
  leader = i; settled = false; written = 0;
  electionCount++
}

/* A new leader applies all earlier entries, and commits a round with its term. */
inline settle() {
  WHEN(!HAS(recordAfterApplying)) record.named = applied[leader].named; record.needed = applied[leader].needed END;
  WHEN(PAST && HAS(ownTerm))
    record.termEnds[record.term] = record.index + 1;
    record.term = electionCount;
    record.termEnds[record.term] = OPEN
  END;
  commitRound();
  settled = true
}

/* A member that is not named leaves `needed` after a claim of the current round, or a waiver of it. */
#define CLAIMED (HAS(dropByClaim) && GUARD(dropAfterClaim, written == record.round))
#define HAS_WAIVED(v) (HAS(dropByWaiver) && waived[v] >= (HAS(currentWaiver) -> record.round : 1) -> BIT(v) : 0)
#define DROPPABLE \
  (record.needed & (HAS(namedStayNeeded) -> ~record.named : VOTERS) & \
   (CLAIMED -> VOTERS : HAS_WAIVED(0) | HAS_WAIVED(1) | HAS_WAIVED(2)))

inline drop() {
  record.needed = record.needed & ~DROPPABLE
}

inline setNamed(voters) {
  WHEN(HAS(namedAreNeeded)) record.needed = record.needed | voters END;
  record.named = voters;
  commitRound()
}

#define MAY_RENEW(i) \
  ((leader == i && settled || deposed == i) && IDLE(i) && KNOWS(i) && \
   GUARD(yieldToSuccessor, newest.group == OLD) && GUARD(roundOrder, newest.round <= applied[i].round))

inline renew(i) {
  send(i, renewal);
  WHEN(!HAS(leaseAfterAnswer)) lease = true END;
  writes[i].claim.group = OLD;
  writes[i].claim.round = applied[i].round;
  writes[i].claim.named = (HAS(commitBeforeClaim) -> applied[i].named : VOTERS);
  WHEN(newest.closing != applied[i].closing || applied[i].closers == 0)
    writes[i].claim.closing = (applied[i].closers != 0 -> applied[i].closing : 0);
    WHEN(HAS(idsOfOneClosing)) writes[i].claim.ids = 0 END
  END;
  WHEN(HAS(renewalHolds)) writes[i].claim.released = false END;
  WHEN(PAST) writes[i].claim.term = applied[i].term; writes[i].claim.index = applied[i].index END
}

inline learnOfRenewal(i) {
  WHEN(leader == i) written = writes[i].claim.round END;
  WHEN(!HAS(leaseFromSending)) lease = true END;
  EVENT(pausedLeader, 1, leader == i && lease);
  forget(i)
}

/* A leader that can commit after it has read a claim which its log does not know has directories from the past. */
#define MAY_RESTORE(i) (LEADS(i) && IDLE(i) && newest.group == OLD && !KNOWS(i))

inline restore(i) {
  LAST_EVENT(outgrownBackups, 2, true);
  commitRound();
  WHEN(HAS(restoreOverRound) || newest.round <= record.round)
    renew(i);
    writes[i].claim.saved = 0;
    writes[i].claim.ids = 0;
    WHEN(HAS(keepUnknown)) keepBackups(i) END
  END
}

/* A write of the application, which the leader acknowledges. */
#define SERVES(i, voters) (LEADS(i) && (lease || CONFIRMED(i, voters)) && (record.closing == 0 || TAKES_PART(i)))

inline writeData() {
  record.data = record.data | BIT(writeCount);
  writeCount++;
  commit(FOLLOWERS_THAT_LAG);
  EVENT(outgrownBackups, 1,
    fromPast && record.index > newest.saved && backups[0].progress == landed && !SUBSET(backups[0].data, record.data))
}
