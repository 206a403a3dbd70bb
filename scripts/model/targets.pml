/*
 * One group of three voters with two targets, as in docs/internals/forming.md. People copy, seed and empty targets,
 * and give voters another one. arbiter.pml checks permits, deposed leaders and late renewals, so here a renewal is one step.
 *
 * - oneGroup: After a takeover with a promise, in either target, the old leader has neither a lease nor all
 *   confirmations.
 * - oneRemains: After such a takeover, or any takeover of the latest confirmed claim, every voter that hears of it
 *   considers its group replaced.
 * - dataKept: No voter concludes that from a group that took no claim, or took an older claim than the voter was
 *   told of. No leader writes on top of another group's claim.
 * - majorityServes: A leader with a setting that `home` lists may renew in the intact target in which the voters
 *   were named. Until an operator interferes or a new group begins, any named voter may renew as the leader.
 *
 * The exceptions are the protocol's limits for copied and emptied targets, and a pause in the new target because a
 * voter has promised in the old one. Once an unchanged setting has switched targets after a copy, or a target was
 * emptied during a takeover, oneGroup and parts of oneRemains and majorityServes are no longer asserted.
 *
 * No voter knows to which target its setting leads. Only the current leader writes claims, and no claim is released.
 * Waivers arrive together. A copy goes only into an empty target that no voter uses.
 */

#include "defined.pml" /* written by spin.ts */
#include "checking.pml"

#define VOTERS 7
#define OLD 1
#define NEW 2

/* The id of a claim of the old group. A later claim has a higher one. */
#define ID(round, number) (16 * (round) + (number))
#define ROUND(id) ((id) / 16)

/* A target is its newest claim. */
typedef Target {
  byte group, number, named;
  byte id;        /* of this claim, or of the one that the new group has taken */
  bool isRecent;  /* The lease is no younger than this claim, and so ends before this claim lapses. */
  bool hasPromise
}
Target targets[2];

typedef Voter {
  bit target;  /* what the setting leads to, which the voter cannot know */
  bit setting;
  bit keptSetting;  /* the one with which it has last found or written a fresh claim */
  byte confirmed, promised, waived
}
Voter voters[3];

/* The lease record. */
byte round, named, needed, homeRound, homeSettings;

/* What the leader knows. It has written its last claim after the voters in `asked` connected. */
byte leader, written, asked, finders;
bool lease;

/* The claim of a takeover that is under way. */
bit sentTo;
byte sentNumber, sentTaken;

/* No rule reads these. */
byte changeCount, electionCount, claimCount, moveCount, mistakeCount;
byte taken, lastConfirmed, told[3], leaders;
bool hasBegun, isProven, wasEmptiedInWrite, hasHiddenCopy, wasCopied, isHomeIntact;
bit home;

hidden byte k;

#define OF(i) targets[voters[i].target]
#define HERE OF(leader)
#define USES(t) (voters[0].target == t || voters[1].target == t || voters[2].target == t)
#define PROMISERS ((voters[0].promised > 0) | (voters[1].promised > 0) << 1 | (voters[2].promised > 0) << 2)
#define MAY_ACKNOWLEDGE (lease || (needed & PROMISERS) == 0)

/* The leader */

#define HAS_LOST_CLAIMS (HERE.group != OLD || HERE.id < voters[leader].confirmed)
#define IS_HOME \
  (GUARD(homeSetting, IN(voters[leader].setting, homeSettings)) && \
   GUARD(homeClaim, !HAS_LOST_CLAIMS && GUARD(roundOfHome, ROUND(HERE.id) >= homeRound)))
#define MAY_USE (GUARD(leaveStranger, HERE.group != NEW) && (needed == 0 || IS_HOME))
#define MAY_RENEW (MAY_USE && GUARD(roundAfterLoss, !HAS_LOST_CLAIMS || ROUND(voters[leader].confirmed) < round))

inline learn(i, claim) {
  WHEN(claim > voters[i].confirmed) voters[i].confirmed = claim END;
  WHEN(claim > told[i]) told[i] = claim END
}

inline write() {
  CHECK(dataKept, HERE.group != NEW);
  claimCount++;
  HERE.group = OLD; HERE.number++; HERE.id = ID(round, HERE.number); HERE.named = named;
  HERE.isRecent = true; HERE.hasPromise = false
}

inline renew() {
  write();
  targets[1 - voters[leader].target].isRecent = false;
  written = HERE.id; lastConfirmed = written; lease = true; asked = VOTERS;
  for (k : 0 .. 2) { WHEN(k == leader || !IN(k, LAGGING)) learn(k, written) END }
  finders = finders | BIT(leader);
  voters[leader].keptSetting = voters[leader].setting;
  WHEN(SOUGHT == ownTargets) leaders = leaders | BIT(leader) END
}

#define FINDS(i) (OF(i).group == OLD && GUARD(freshClaim, IN(i, asked) && OF(i).id >= written))

/* Other findings change nothing until the record does, and can wait until then. */
#define MATTERS(i) \
  (voters[i].keptSetting != voters[i].setting || changeCount < CHANGES && !(IN(i, named) && IN(voters[i].setting, homeSettings)))

inline find(i) {
  finders = finders | BIT(i);
  voters[i].keptSetting = voters[i].setting
}

#define KEEPS_RIGHT(i) (IN(i, named) || ROUND(written) < round && voters[i].waived < round)
#define STILL_NEEDED (needed & (KEEPS_RIGHT(0) | KEEPS_RIGHT(1) << 1 | KEEPS_RIGHT(2) << 2))
#define SETTING_OF(i) (GUARD(settingsOfFinders, IN(i, finders)) << voters[i].setting)
#define MAY_NAME(set) ((set & ~named) == 0 || written != 0 && GUARD(nameFinders, (set & ~named & ~finders) == 0))

#define WAIVING (needed & ~named & ~PROMISERS)

/* A waiver that no record uses only keeps its voter from promising, so waivers are collected just before a record. */
inline collectWaivers() {
  for (k : 0 .. 2) { WHEN(IN(k, WAIVING)) voters[k].waived = round END }
}

inline setNamed(set) {
  changeCount++;
  WHEN(needed == 0)
    homeRound = ROUND(written); home = voters[leader].target; isHomeIntact = HERE.group == OLD
  END;
  needed = STILL_NEEDED | set;
  named = set;
  round++;
  homeSettings = homeSettings | SETTING_OF(0) | SETTING_OF(1) | SETTING_OF(2);
  WHEN(needed == 0) homeRound = 0; homeSettings = 0; home = 0; isHomeIntact = false END
}

inline elect(i) {
  leader = i; round = round + HAS(roundOfLeader); written = 0; asked = 0; finders = 0
}

/* Taking over */

#define MAY_PROMISE(i) \
  (OF(i).group == OLD && IN(i, OF(i).named) && voters[i].waived < ROUND(OF(i).id) && \
   GUARD(noPromiseAfterMove, voters[i].keptSetting == voters[i].setting))

/* An instance with the other target may tell voter i for how long it has watched the claim there. */
#define OTHER(i) targets[1 - voters[i].target]
#define ADOPTS_WATCH(i) \
  (OTHER(i).group == OLD && OTHER(i).number == OF(i).number && GUARD(watchOfRound, ROUND(OTHER(i).id) == ROUND(OF(i).id)))

/* This includes the waits for the claim in `watched` to lapse, and for the voter's confirmations to run out. */
inline promise(i, watched) {
  WHEN(targets[watched].isRecent) lease = false END;
  WHEN(ROUND(OF(i).id) > voters[i].promised) voters[i].promised = ROUND(OF(i).id) END;
  OF(i).hasPromise = true
}

inline sendTakeover(t) {
  sentTo = t; sentNumber = targets[t].number + 1; sentTaken = targets[t].id;
  /* Unless the target is emptied, a slow takeover is like one that is sent later. */
  WHEN(!EMPTIES) landTakeover() END
}

inline clear(t) {
  targets[t].group = 0; targets[t].number = 0; targets[t].named = 0; targets[t].id = 0;
  targets[t].isRecent = false; targets[t].hasPromise = false;
  WHEN(t == home) isHomeIntact = false END
}

inline begin(t, claim) {
  taken = claim; hasBegun = true;
  clear(t);
  targets[t].group = NEW; targets[t].id = taken
}

/* A file is created if its name is free, whether or not the claim before it is still there. */
inline landTakeover() {
  WHEN(targets[sentTo].number < sentNumber && !hasBegun) begin(sentTo, sentTaken); isProven = true END;
  sentTo = 0; sentNumber = 0; sentTaken = 0
}

inline takeByLastRow(t) {
  WHEN(targets[t].isRecent) lease = false END;
  EVENT(trialInCopy, 1, t == 1 && wasCopied && !USES(1));
  EVENT(replacedWhileServing, 1, t == 0 && !lease && needed == VOTERS && MAY_ACKNOWLEDGE);
  begin(t, targets[t].id)
}

/* What voter i concludes from the new group's claim, from its announcement, or from a fellow's report. */
#define IS_REPLACED(i) \
  (hasBegun && (taken == 0 -> !HAS(onlyByClaim) : GUARD(noLaterClaim, taken >= voters[i].confirmed)))

/* What people do */

inline copyTarget(t) {
  mistakeCount++; wasCopied = true;
  targets[t].group = targets[1 - t].group; targets[t].number = targets[1 - t].number;
  targets[t].named = targets[1 - t].named; targets[t].id = targets[1 - t].id;
  targets[t].isRecent = targets[1 - t].isRecent
}

inline emptyTarget(t) {
  mistakeCount++;
  WHEN(sentNumber != 0 && sentTo == t) wasEmptiedInWrite = true END;
  clear(t)
}

/* Voter i restarts with the other target. If it has led, it is elected again. */
inline restart(i) {
  moveCount++;
  voters[i].target = 1 - voters[i].target;
  WHEN(HAS(askAfterRestart)) asked = asked & ~BIT(i); finders = finders & ~BIT(i) END;
  WHEN(!HAS(durableClaim)) voters[i].confirmed = 0 END;
  WHEN(i == leader) lease = false; elect(i) END
}

inline changeSetting(i) {
  restart(i);
  voters[i].setting = 1 - voters[i].setting
}

inline changeMount(i) {
  restart(i);
  WHEN(wasCopied) hasHiddenCopy = true END
}

/*
 * A new instance with the other setting takes the place of voter i. No claim names its id. Voter i is not needed any
 * more: that is the guard neededStays, whose removal rollout.pml checks.
 */
inline exchange(i) {
  changeSetting(i);
  voters[i].keptSetting = voters[i].setting; voters[i].promised = 0; voters[i].waived = 0;
  targets[0].named = targets[0].named & ~BIT(i); targets[1].named = targets[1].named & ~BIT(i);
  told[i] = told[leader];
  voters[i].confirmed = (HAS(tellJoiners) -> voters[leader].confirmed : 0)
}

/* What is checked in every state */

#define ARE_TWO (isProven && MAY_ACKNOWLEDGE)
#define ALL_REPLACED (IS_REPLACED(0) && IS_REPLACED(1) && IS_REPLACED(2))
#define IS_MISLED(i) (IS_REPLACED(i) && (taken == 0 || taken < told[i]))
#define IS_EXCUSED (wasEmptiedInWrite || hasHiddenCopy)

inline check() {
  CHECK(oneGroup, !ARE_TWO || IS_EXCUSED);
  CHECK(oneRemains, !isProven || ALL_REPLACED || IS_EXCUSED);
  CHECK(oneRemains, taken == 0 || taken != lastConfirmed || ALL_REPLACED);
  CHECK(dataKept, !IS_MISLED(0) && !IS_MISLED(1) && !IS_MISLED(2));
  CHECK(majorityServes,
    !isHomeIntact || voters[leader].target != home || !IN(voters[leader].setting, homeSettings) || MAY_RENEW || IS_EXCUSED);
  CHECK(majorityServes, moveCount + mistakeCount > 0 || hasBegun || !IN(leader, named) || MAY_RENEW);

  LAST_EVENT(trialInCopy, 2, !USES(0) && MAY_ACKNOWLEDGE && !IS_REPLACED(0) && !IS_REPLACED(1) && !IS_REPLACED(2));
  LAST_EVENT(replacedWhileServing, 2, ALL_REPLACED);
  LAST_EVENT(ownTargets, 1, leaders == VOTERS && moveCount == 0 && USES(0) && USES(1));
  LAST_EVENT(movedGroup, 1, !USES(0) && home == 1 && HERE.named == VOTERS && lease);
  LAST_EVENT(refilledTarget, 1, mistakeCount > 0 && homeRound > 1 && isHomeIntact && HERE.named == VOTERS);
  LAST_EVENT(copyOfLastClaim, 1, targets[0].group == OLD && wasCopied && ALL_REPLACED);
  LAST_EVENT(copyOfLastKnown, 1, taken != 0 && taken < lastConfirmed && IS_REPLACED(2));
  LAST_EVENT(twoGroupsByHiddenCopy, 1, ARE_TWO && !wasEmptiedInWrite);
  LAST_EVENT(twoGroupsByEmptying, 1, ARE_TWO && !hasHiddenCopy);
  LAST_EVENT(pauseForMove, 1, !hasBegun && !USES(0) && !MAY_USE && !MAY_ACKNOWLEDGE)
}

#define STEP(condition, action) :: d_step { (condition) -> PRINT(#action); action; check() }
#define CHANGE(set, condition, action) STEP(changeCount < CHANGES && IN(set, NAMINGS) && MAY_NAME(set) && (condition), action)
#define NAME(set) CHANGE(set, true, setNamed(set)) CHANGE(set, WAIVING != 0, collectWaivers(); setNamed(set))

proctype Leader(byte i) {
  do
  NAME(0) NAME(1) NAME(2) NAME(3) NAME(4) NAME(5) NAME(6) NAME(7)
  STEP(claimCount < CLAIMS && MAY_RENEW, renew())
  STEP(LOST_ANSWERS && claimCount < CLAIMS && MAY_RENEW, write())
  od
}

proctype Member(byte i) {
  do
  STEP(electionCount < ELECTIONS && IN(i, CANDIDATES), electionCount++; elect(i))
  STEP(voters[i].confirmed < voters[leader].confirmed, learn(i, voters[leader].confirmed))
  STEP(voters[i].confirmed > voters[leader].confirmed, learn(leader, voters[i].confirmed))
  STEP(written != 0 && !IN(i, finders) && FINDS(i) && MATTERS(i), find(i))
  STEP(IN(i, PROMISING) && !hasBegun && MAY_PROMISE(i), promise(i, voters[i].target))
  STEP(IN(i, PROMISING) && !hasBegun && MAY_PROMISE(i) && ADOPTS_WATCH(i), promise(i, 1 - voters[i].target))
  STEP(IN(i, PROMISERS) && voters[i].promised < ROUND(written), voters[i].promised = 0)
  STEP(moveCount < MOVES && IN(i, MOVING) && (RETURNS || voters[i].target == 0), changeSetting(i))
  STEP(moveCount < MOVES && IN(i, REMOUNTING), changeMount(i))
  STEP(moveCount < MOVES && IN(i, EXCHANGING & ~needed) && i != leader, exchange(i))
  od
}

proctype Place(byte i) {
  do
  STEP(!hasBegun && sentNumber == 0 && targets[i].hasPromise, sendTakeover(i))
  STEP(sentNumber != 0 && sentTo == i, landTakeover())
  STEP(TRIALS && !hasBegun && targets[i].group == OLD, takeByLastRow(i))
  STEP(TRIALS && !hasBegun && targets[i].group == 0, begin(i, 0))
  STEP(COPIES && mistakeCount < MISTAKES && targets[i].group == 0 && !USES(i), copyTarget(i))
  STEP(EMPTIES && mistakeCount < MISTAKES && targets[i].group != 0, emptyTarget(i))
  od
}

/* Voter 0 leads, and has a lease in target 0. Its claim names all voters, unless some have target 1 under the same setting. */
init {
  byte i;
  atomic {
    readChoices();
    d_step {
      round = 1;
      renew();
      claimCount = 0;
      for (i : 0 .. 2) { voters[i].target = IN(i, UNMOUNTED); learn(i, written) }
      WHEN(UNMOUNTED == 0)
        named = VOTERS; needed = VOTERS; finders = VOTERS; targets[0].named = VOTERS;
        homeRound = 1; homeSettings = 1; isHomeIntact = true
      END;
      skip
    };
    run Leader(0); run Member(0); run Member(1); run Member(2); run Place(0); run Place(1)
  }
}
