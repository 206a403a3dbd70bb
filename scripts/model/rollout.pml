/*
 * A rollout that moves a group to another target, which may be unreadable. The old instances are 0, 1 and 2, and the
 * new ones follow. Waivers arrive one by one, while voters leave and leaders change. Unlike in the other models, the
 * leader makes exactly the record that its rules ask for. Only the current round matters, so rounds have no numbers.
 *
 * These are asserted whenever nobody is silent, and a leader that stays has a majority and nothing left to do for
 * its lease:
 *
 * - majorityServes: The leader can write a claim, or every needed member still runs.
 * - waitsEnd: Unless the group pauses, the lease record keeps no old instance from leaving, and no new one from
 *   becoming ready.
 *
 * In each exception, a needed voter is killed, a new instance becomes the leader, and the group pauses until an old
 * instance leads or an operator gives an order. The model excuses such a pause if no new instance was ready before
 * the kill, or if voters were named while the new instance was silent. In unmountedRollout, it excuses every pause
 * after a kill.
 *
 * The old target never fails, nobody promises, at least one voter stays, and no learner is removed.
 */

#include "defined.pml" /* written by spin.ts */
#include "checking.pml"

#define OLD 7
#define NEW (BIT(3 + JOINERS) - 1 - OLD)
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set) + IN(3, set) + IN(4, set) + IN(5, set))

/* The instances. One that is silent runs, but does not answer the leader for a while. */
byte started = OLD, running = OLD, leaving, silent;
bool isUnreadable, isOneReady;

/* The configuration and the lease record. `home` has the instances in whose target the needed members were named. */
byte voters = OLD, named = OLD, needed = OLD, home = OLD;

/* What the leader knows. */
byte leader;
byte waived;    /* the members that have waived the current round */
byte answered;  /* the members that have looked for a claim of this leader */
bool hasWritten, isRoundWritten, isFailing;

/* No rule reads these. */
bool wasKilled, wasKilledEarly, wasNamedInSilence;

#define PRESENT (running & ~silent)
#define STAYING (PRESENT & ~leaving)
#define HAS_MAJORITY(set, among) (2 * COUNT((set) & (among)) > COUNT(set))
#define LEADS (IN(leader, voters & PRESENT) && HAS_MAJORITY(voters, PRESENT))

/* The leader's claims, and who finds them */

#define SAME_TARGET (IN(leader, OLD) -> OLD : NEW)
#define UNREADABLE (isUnreadable -> NEW : 0)
#define CAN_WRITE (!IN(leader, UNREADABLE) && (needed == 0 || IN(leader, home)))
#define OWES_ATTEMPT (CAN_WRITE -> !isRoundWritten : !isFailing)

inline tryClaim() {
  isFailing = !CAN_WRITE;
  WHEN(!isFailing) hasWritten = true; isRoundWritten = true; waived = 0 END
}

#define MOVERS (HAS(askLearners) && !SAME_SETTING -> STAYING & ~SAME_TARGET : 0)
#define CONCERNED ((voters | needed | MOVERS) & ~BIT(leader))
#define DIFFERING (CONCERNED & answered & ~SAME_TARGET & ~UNREADABLE)
#define UNABLE (CONCERNED & answered & (PRESENT | ~voters) & UNREADABLE)
#define UNASKED (hasWritten -> CONCERNED & PRESENT & ~answered : 0)
#define IS_SHARED ((CONCERNED & PRESENT & ~(answered & SAME_TARGET)) == 0)

inline lookForClaim(i) {
  answered = answered | BIT(i)
}

/* The record */

#define NO_ARBITER \
  (HAS(unnameIfFailing) && isFailing || HAS(unnameIfDifferent) && DIFFERING != 0 || HAS(unnameIfUnreadable) && UNABLE != 0)
#define MAY_ADD (hasWritten && GUARD(nameIfShared, IS_SHARED))
#define NEXT_NAMED (NO_ARBITER -> 0 : voters & STAYING & (MAY_ADD -> voters : named))
#define DROPPABLE (needed & ~named & (isRoundWritten -> needed : waived))
#define OWES_RECORD (NEXT_NAMED != named || DROPPABLE != 0)

hidden byte chosen;

inline commitRecord() {
  chosen = NEXT_NAMED;
  EVENT(waiversInTurn, 1, isFailing && leaving == OLD && needed == OLD && COUNT(DROPPABLE) == 1);
  EVENT(waiversInTurn, 2, isFailing && COUNT(needed) == 2 && COUNT(DROPPABLE) == 1);
  WHEN((chosen & ~named) != 0 && silent != 0) wasNamedInSilence = true END;
  WHEN(needed == 0) home = SAME_TARGET END;
  needed = needed & ~DROPPABLE | chosen;
  named = chosen;
  WHEN(needed == 0) home = 0 END;
  waived = 0; isRoundWritten = false
}

#define WAIVING (needed & ~named & ~DROPPABLE & PRESENT & (HAS(learnersWaive) -> needed : voters))

inline waive(i) {
  waived = waived | BIT(i)
}

inline elect(i) {
  leader = i; waived = 0; answered = 0;
  hasWritten = false; isRoundWritten = false; isFailing = false
}

/* Joining and leaving */

#define AWAITS_WAIVERS (HAS(readyAfterWaivers) && needed != 0)
#define AWAITS_ANSWERS (HAS(readyAfterAnswers) && UNASKED != 0)
#define IS_NAMING (NO_ARBITER -> AWAITS_WAIVERS : !isRoundWritten || AWAITS_ANSWERS || OWES_RECORD)

#define MAY_PROMOTE(i) (IN(i, STAYING & ~voters) && COUNT(voters) < 3)
#define MAY_DEMOTE(i) (IN(i, voters & ~STAYING) && HAS_MAJORITY(voters & ~BIT(i), PRESENT))
#define MAY_GO(i) (IN(i, leaving & ~voters) && GUARD(neededStays, !IN(i, needed)))

inline join(i) { started = started | BIT(i); running = running | BIT(i) }
inline promote(i) { voters = voters | BIT(i) }
inline demote(i) { voters = voters & ~BIT(i) }
inline beginLeaving(i) { leaving = leaving | BIT(i) }
inline fallSilent(i) { silent = BIT(i) }

inline stop(i) {
  running = running & ~BIT(i); leaving = leaving & ~BIT(i); silent = silent & ~BIT(i)
}

inline kill(i) {
  wasKilled = true; wasKilledEarly = !isOneReady;
  stop(i)
}

/* What is checked whenever a leader that stays has nothing left to do */

#define IS_AT_REST (LEADS && IN(leader, STAYING) && silent == 0 && !OWES_ATTEMPT && !OWES_RECORD && (UNASKED | WAIVING) == 0)
#define IS_PAUSED (!CAN_WRITE && (needed & ~running) != 0)
#define IS_EXCUSED (wasKilledEarly || wasKilled && (wasNamedInSilence || SAME_SETTING))

inline check() {
  /* What the leader knows of these no longer matters, and would only multiply the states. */
  answered = answered & (voters | needed | running & ~leaving);
  WHEN(IS_AT_REST)
    CHECK(majorityServes, !IS_PAUSED || IS_EXCUSED);
    CHECK(waitsEnd, IS_PAUSED || (needed & leaving) == 0 && !IS_NAMING);
    LAST_EVENT(waiversInTurn, 3, running == NEW && named == NEW);
    LAST_EVENT(unreadableMove, 1, isUnreadable && running == NEW && wasKilled && needed == 0);
    LAST_EVENT(pauseForEarlyKill, 1, IS_PAUSED && !wasNamedInSilence && !SAME_SETTING);
    LAST_EVENT(pauseAfterSilence, 1, IS_PAUSED && !wasKilledEarly && !SAME_SETTING);
    LAST_EVENT(pauseForLostMount, 1, IS_PAUSED && !wasKilledEarly && !wasNamedInSilence)
  END
}

#define STEP(condition, action) :: d_step { (condition) -> PRINT(#action); action; check(); skip }

proctype Leader(byte i) {
  do
  STEP(LEADS && OWES_ATTEMPT, tryClaim())
  STEP(LEADS && OWES_RECORD, commitRecord())
  STEP(KILLED != 0 && LEADS && (STAYING & NEW) != 0 && !IS_NAMING, isOneReady = true)
  od
}

proctype Instance(byte i) {
  do
  STEP(IN(i, voters & PRESENT) && HAS_MAJORITY(voters, PRESENT), elect(i))
  STEP(LEADS && IN(i, UNASKED), lookForClaim(i))
  STEP(LEADS && IN(i, WAIVING), waive(i))

  STEP(LEADS && started == BIT(i) - 1, join(i))
  STEP(LEADS && MAY_PROMOTE(i), promote(i))
  STEP(LEADS && MAY_DEMOTE(i), demote(i))
  /* The old instances are alike, so they begin to leave in the order of their numbers. */
  STEP(IN(i, LEAVING & STAYING) && (STAYING & (BIT(i) - 1)) == 0, beginLeaving(i))
  STEP(LEADS && MAY_GO(i), stop(i))

  STEP(IN(i, KILLED & running) && !wasKilled && (isOneReady || EARLY_KILLS), kill(i))
  STEP(IN(i, SILENT & running) && silent == 0 && i != leader, fallSilent(i))
  STEP(IN(i, silent), silent = 0)
  od
}

/* Instance 0 has just been elected, and the old instances are named in the old target. */
init {
  byte i;
  atomic {
    readChoices();
    if
    :: PRINT("the new target is empty")
    :: PRINT("the new target is unreadable"); isUnreadable = true
    fi;
    run Leader(0);
    for (i : 0 .. 2 + JOINERS) { run Instance(i) }
  }
}
