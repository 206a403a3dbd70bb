/*
 * Groups that were continued by an order, have taken over, or are strangers, and what their members do when they meet.
 * See "Successors and strangers" in docs/internals/forming.md.
 *
 * Each group has two members, and needs both for its majority. Groups are numbered by their age. A set of claims has
 * one bit for the last claim of each group, and one for an outdated claim of group 0.
 *
 * - oneRemains: No two groups each lose a member or their claim to the other. A group with a leader and a lease
 *   loses no member. While it serves, the leader of every related group that serves would give way to it.
 * - dataKept: No member joins a stranger, or a leader that knows its group to be replaced.
 *
 * The exceptions are that a child serves beside its parent, and that neither gives way while the child bids and the
 * parent has no lease.
 *
 * A join takes one step, after which that member plays no part. A leader that sends a bid knows whether its follower
 * still backs it. Related groups share one target, and the first group has a claim, so groups that never had a
 * target are not covered.
 */

#include "defined.pml" /* written by spin.ts */
#include "checking.pml"

#define OUTDATED 7
#define NOBODY 9
#define GROUP(i) ((i) / 2)
#define FELLOW(i) ((i) ^ 1)

mtype = { staying, asking, admitted, gone };

typedef Member {
  bool hasConfirmed, isBidding, isReplaced;
  byte taken, parents;
  mtype progress;
  byte goal  /* the group that it is joining */
}
Member members[2 * GROUPS];

typedef Group {
  byte leader;
  bool lease;
  bool hasSentBid; /* The bid can still land. */
  byte gaveWayTo   /* No rule reads this. */
}
Group groups[GROUPS];

/* The newest claim of the target. Strangers have other targets. */
byte holder, holderTook;
bool lapsed;

/* No rule reads these. */
byte groupCount, electionCount, strangers;

hidden byte k;

#define LEADER(g) groups[g].leader
#define COUNTS(i) (members[i].progress != gone && GUARD(stopWhenAdmitted, members[i].progress != admitted))
#define HAS_MAJORITY(g) (COUNTS(2 * (g)) && COUNTS(2 * (g) + 1))
#define LEADS(i) (LEADER(GROUP(i)) == i && COUNTS(i))

/* After an order or the last row, a group without a lease may be serving by its voters' confirmations. */
#define SERVES(g) \
  (g < groupCount && LEADER(g) != NOBODY && HAS_MAJORITY(g) && GUARD(joinServing, !members[LEADER(g)].isReplaced))

/* The table of meetings, for member i and the announcement of the leader j. */
#define TAKEN(i) (members[i].taken | (!HAS(lastClaimOfParent) && IN(OUTDATED, members[i].taken)))
#define HAS_REPLACED(i, j) IN(GROUP(j), members[i].taken)
#define DESCENDS(i, j) ((members[i].parents & (BIT(GROUP(j)) | members[j].parents | TAKEN(j))) != 0)
#define ARE_RELATED(i, j) GUARD(strangersStay, DESCENDS(i, j) || DESCENDS(j, i))
#define RANKS_BELOW(i, j) (HAS(claimPrevails) && DESCENDS(i, j) != DESCENDS(j, i) -> DESCENDS(i, j) : GROUP(i) > GROUP(j))
#define FOLLOWS(i, j) (GUARD(followIfLeaderless, LEADER(GROUP(i)) == NOBODY) && GROUP(j) > GROUP(i))
#define GIVES_WAY(i, j) \
  (GUARD(bidderStays, !members[i].isBidding || groups[GROUP(j)].lease) && \
   (HAS_REPLACED(j, i) || !HAS(replacedChooses) && members[i].isReplaced || \
    GUARD(neverToReplaced, !HAS_REPLACED(i, j)) && ARE_RELATED(i, j) && (RANKS_BELOW(i, j) || FOLLOWS(i, j))))
#define MAY_JOIN(i, g) (g != GROUP(i) && SERVES(g) && GIVES_WAY(i, LEADER(g)))

/* With the three guards, a slow join is like one that happens at the moment of the answer. */
inline ask(i, g) {
  members[i].progress = asking; members[i].goal = g;
  WHEN(HAS(decideOnAnswer) && HAS(stopWhenAdmitted) && HAS(freshBackers)) answer(i); giveUpLog(i) END
}

/* The other leader commits an id for the member, and answers with its announcement. */
inline answer(i) {
  k = members[i].goal;
  if
  :: SERVES(k) && GUARD(decideOnAnswer, GIVES_WAY(i, LEADER(k))) ->
    CHECK(dataKept, !IN(GROUP(i), strangers) && !IN(k, strangers) && !members[LEADER(k)].isReplaced);
    CHECK(oneRemains, !groups[GROUP(i)].lease || LEADER(GROUP(i)) == NOBODY);
    members[i].progress = admitted
  :: else -> members[i].progress = staying; members[i].goal = 0
  fi
}

inline giveUpLog(i) {
  LAST_EVENT(orderThenClaim, 3, GROUP(i) == 0 && members[i].goal == 1 && LEADER(0) != NOBODY);
  groups[GROUP(i)].gaveWayTo = groups[GROUP(i)].gaveWayTo | BIT(members[i].goal);
  members[i].progress = gone; members[i].goal = 0; members[i].taken = 0; members[i].parents = 0;
  members[i].hasConfirmed = false; members[i].isBidding = false; members[i].isReplaced = false
}

inline confirm(i, list) {
  members[i].hasConfirmed = true; members[i].taken = members[i].taken | list;
  WHEN(HAS(claimEndsBid)) members[i].parents = 0; members[i].isBidding = false END
}

inline learnFromFellow(i) {
  WHEN(members[FELLOW(i)].hasConfirmed) confirm(i, members[FELLOW(i)].taken) END;
  WHEN(members[FELLOW(i)].isBidding && !members[i].hasConfirmed) members[i].isBidding = true END;
  WHEN(members[FELLOW(i)].isReplaced) members[i].isReplaced = true END
}

/* The target */

inline writeClaim(g) {
  WHEN(holder != g)
    groups[holder].gaveWayTo = groups[holder].gaveWayTo | BIT(g);
    holderTook = holderTook * HAS(inheritTaken) | BIT(holder); holder = g
  END;
  lapsed = false;
  for (k : 0 .. GROUPS - 1) { groups[k].hasSentBid = false }
  skip
}

/* This is also how a leader learns that its bid has landed. */
inline renew(i) {
  EVENT(orderThenClaim, 2, GROUP(i) == 1);
  writeClaim(GROUP(i));
  confirm(i, holderTook * HAS(adoptTaken));
  groups[holder].lease = true
}

inline lapseClaim() {
  lapsed = true; groups[holder].lease = false
}

#define MAY_TAKE(i) \
  (LEADS(i) && holder != GROUP(i) && (members[i].parents & (BIT(holder) | holderTook)) != 0 && \
   GUARD(noBidIfReplaced, !IN(GROUP(i), holderTook)))
#define MAY_BID(i) \
  (MAY_TAKE(i) && members[i].isBidding && GUARD(bidAfterLapse, lapsed) && \
   GUARD(majorityKnowsBid, members[FELLOW(i)].isBidding && GUARD(freshBackers, COUNTS(FELLOW(i)))))

/* New groups */

inline begin(hasClaim, list, ancestors) {
  for (k : 2 * groupCount .. 2 * groupCount + 1) {
    members[k].progress = staying; members[k].hasConfirmed = hasClaim;
    members[k].taken = list; members[k].parents = ancestors
  }
  LEADER(groupCount) = 2 * groupCount; groups[groupCount].lease = hasClaim;
  groupCount++
}

/* A third member, which knows what member i knows, is ordered to continue without the target. */
inline order(i) {
  EVENT(orderThenClaim, 1, groupCount == 1);
  begin(false, members[i].taken, members[i].parents * HAS(inheritParents) | BIT(GROUP(i)))
}

inline takeOver() {
  writeClaim(groupCount);
  begin(true, holderTook, 0)
}

inline beginTrial(list) {
  strangers = strangers | BIT(groupCount);
  begin(true, list, 0)
}

/* What is checked in every state */

#define ARE_MUTUAL(g, h) (h < GROUPS && IN(h, groups[g].gaveWayTo) && IN(g, groups[h % GROUPS].gaveWayTo))
#define STAYS_BESIDE(g, h) (g != h && SERVES(g) && SERVES(h) && !IN(g, strangers) && !GIVES_WAY(LEADER(g), LEADER(h)))
#define IS_KNOWN_HOLDER (groups[holder].lease && SERVES(holder) && members[LEADER(holder)].hasConfirmed)

inline check() {
  CHECK(oneRemains, !ARE_MUTUAL(0, 1) && !ARE_MUTUAL(0, 2) && !ARE_MUTUAL(1, 2));
  for (k : 0 .. GROUPS - 1) { CHECK(oneRemains, !IS_KNOWN_HOLDER || !STAYS_BESIDE(k, holder)) }
  LAST_EVENT(twoGroupsByOrder, 1, members[2].parents != 0 && SERVES(0) && SERVES(1));
  LAST_EVENT(undecidedBid, 1, STAYS_BESIDE(0, 1) && STAYS_BESIDE(1, 0))
}

#define STEP(condition, action) :: d_step { (condition) -> PRINT(#action); action; check() }
#define RUNS(i) (GROUP(i) < groupCount && COUNTS(i))

proctype Instance(byte i) {
  do
  STEP(RUNS(i) && COUNTS(FELLOW(i)), learnFromFellow(i))
  STEP(RUNS(i) && IN(GROUP(i), holderTook), members[i].isReplaced = true)
  STEP(RUNS(i) && LEADS(i) && electionCount < ELECTIONS, electionCount++; LEADER(GROUP(i)) = NOBODY)
  STEP(RUNS(i) && LEADER(GROUP(i)) == NOBODY && HAS_MAJORITY(GROUP(i)), LEADER(GROUP(i)) = i)
  STEP(RUNS(i) && groupCount < GROUPS && !IN(GROUP(i), strangers), order(i))

  STEP(RUNS(i) && LEADS(i) && holder == GROUP(i), renew(i))
  STEP(RUNS(i) && MAY_TAKE(i), members[i].isBidding = true)
  STEP(RUNS(i) && MAY_BID(i), groups[GROUP(i)].hasSentBid = true)
  STEP(i % 2 == 0 && groups[GROUP(i)].hasSentBid, writeClaim(GROUP(i)))

  STEP(members[i].progress == staying && MAY_JOIN(i, 0), ask(i, 0))
  STEP(members[i].progress == staying && MAY_JOIN(i, 1), ask(i, 1))
#if GROUPS > 2
  STEP(members[i].progress == staying && MAY_JOIN(i, 2), ask(i, 2))
#endif
  STEP(members[i].progress == asking, answer(i))
  STEP(members[i].progress == admitted, giveUpLog(i))
  od
}

proctype World(byte i) {
  do
  STEP(!lapsed, lapseClaim())
  STEP(groupCount < GROUPS && lapsed, takeOver())
  STEP(groupCount < GROUPS, beginTrial(0))
  STEP(groupCount < GROUPS, beginTrial(BIT(OUTDATED)))
  od
}

init {
  byte i;
  atomic {
    readChoices();
    d_step { begin(true, 0, 0) };
    run World(0);
    for (i : 0 .. 2 * GROUPS - 1) { run Instance(i) }
  }
}
