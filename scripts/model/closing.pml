/* Backups of members, and releasing the claim. */

#define MAY_WRITE(i) (IDLE(i) && GUARD(memberYields, newest.group == OLD) && GUARD(memberKnowsClaim, KNOWS(i)))

/* A member's claim has the round and the names of the one before, and never an earlier place in the log. */
inline sendAsMember(i, why) {
  send(i, why);
  WHEN(!HAS(memberCopiesRound)) writes[i].claim.round = applied[i].round; writes[i].claim.named = applied[i].named END;
  WHEN(PAST && HAS(memberAdvancesMark) && applied[i].index > newest.index)
    writes[i].claim.term = applied[i].term; writes[i].claim.index = applied[i].index
  END
}

#define MAY_SAVE(i) (MAY_WRITE(i) && backupCount < BACKUPS && GUARD(indexOrder, applied[i].index >= newest.saved))

inline save(i) {
  sendAsMember(i, saving);
  writes[i].claim.saved = applied[i].index;
  writes[i].term = applied[i].term;
  writes[i].data = applied[i].data
}

inline beginClosing(voters) {
  record.closing = record.round + 1;
  record.closers = voters;
  commitRound()
}

inline cutConnections(i) {
  cut = cut | BIT(i);
  stepDown(i)
}

#define COVERS(b, i) (b < BACKUPS && backups[b].progress == landed && backups[b].index >= applied[i].index)
#define IS_SAVED(i) (BACKUPS == 0 || COVERS(0, i) || COVERS(1, i) || COVERS(2, i))
#define MAY_ADD_ID(i) \
  (MAY_WRITE(i) && TAKES_PART(i) && GUARD(cutBeforeId, IN(i, cut)) && GUARD(backupBeforeId, IS_SAVED(i)) && \
   GUARD(noIdOnLaterRound, newest.round <= applied[i].round || newest.closing == applied[i].closing))

inline addId(i) {
  sendAsMember(i, ending);
  WHEN(newest.closing != applied[i].closing && HAS(idsOfOneClosing)) writes[i].claim.ids = 0 END;
  writes[i].claim.closing = applied[i].closing;
  writes[i].claim.ids = writes[i].claim.ids | BIT(i);
  writes[i].claim.released = GUARD(allIds, SUBSET(applied[i].closers, writes[i].claim.ids))
}

/*
 * A leader that takes part removes `closing` at once, and may end before it has applied that. Any other leader
 * empties the list, writes a claim, and only then removes it.
 */
#define MAY_REOPEN(i) \
  (record.closing != 0 && (record.closers != 0 || GUARD(claimBeforeReopening, written == record.round)))

inline reopen(i) {
  scratch = FOLLOWERS_THAT_LAG;
  if
  :: record.closers == 0 -> record.closing = 0
  :: record.closers != 0 && TAKES_PART(i) ->
    WHEN(HAS(noIdAfterTakingBack)) barred[i] = record.closing END;
    record.closing = 0;
    scratch = scratch | BIT(i)
  :: else
  fi;
  record.closers = 0;
  record.round++;
  commit(scratch)
}
