/*
 * Who may acknowledge, and the first promise. The calls are those of one member, which stands for any: a follower,
 * a learner, or the leader itself, which has a new permit whenever it asks.
 */

typedef Permit {
  bool leased;     /* the lease held */
  bool confirmed;  /* all of `needed` had confirmed the leader */
  byte needed;
  bool predates    /* it was given before the newest claim landed */
}

Permit permit;
bool admitted;   /* used only without checkBeforeAnswer */
bool committed;  /* the old group has committed the member's call after a successor began */

/* Every voter is taken to confirm every leader for as long as the rules let it. */
#define CONFIRMING (HAS(promiseBinds) -> VOTERS & ~quiet : VOTERS)
#define CONFIRMED(i, voters) (HAS(allConfirm) -> SUBSET(applied[i].needed, voters) : MAJORITY(voters))

#define MAY_ACKNOWLEDGE (permit.leased || permit.confirmed)

/* The permit of a deposed leader is of an earlier term than any call that can still be committed. */
#define MAY_PERMIT(i) \
  ((leader == i && GUARD(settledLeader, settled) || deposed == i && !HAS(permitOfTerm)) && \
   GUARD(closingHoldsBack, applied[i].closing == 0 || TAKES_PART(i)))

inline givePermit(i) {
  permit.leased = lease;
  permit.confirmed = CONFIRMED(i, CONFIRMING);
  permit.needed = (permit.confirmed -> applied[i].needed & CONFIRMING : 0);
  permit.predates = false
}

inline expireConfirmations() {
  permit.confirmed = false; permit.needed = 0; permit.predates = false
}

inline voidPermit() {
  expireConfirmations(); permit.leased = false
}

inline commitCall() {
  committed = true;
  LAST_EVENT(pausedLeader, 3, electionCount == 0);
  LAST_EVENT(restartAfterRelease, 3, !tookLastRow)
}

inline acknowledge() {
  CHECK(oneGroup, tookLastRow || fromPast);
  LAST_EVENT(twoGroupsByLastRow, 1, !fromPast);
  LAST_EVENT(twoGroupsFromPast, 1, !tookLastRow)
}
