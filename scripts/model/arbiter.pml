/*
 * The protocol of docs/internals/forming.md, for three voters and a newcomer. This file lists every step that can
 * happen. bounds.ts defines the bounds, and docs/internals/models.md lists them.
 *
 * - oneGroup: The old group acknowledges no call that it has committed after a successor began, and no second
 *   successor begins beside a first. Nothing is asserted after a takeover without a promise. Nor are the calls of a
 *   group on restored disks checked, until it has written a claim.
 * - majorityServes: If the faults stop before a takeover, any majority serves after a fixed series of steps, both
 *   with and without the target. The series starts from states with no write of a claim under way and no valid
 *   permit. Without the target, a group may pause if a needed voter is absent or has promised, or if the group may
 *   have released its claim.
 * - dataKept: Pruning never removes the target's last copy of a write. A successor has all writes of the newest
 *   backup, and of the best reachable log unless that backup is of a later group. After a release, it has every
 *   acknowledged write. After disks were restored, only pruning is checked.
 *
 * For example, without the guard quietTime a voter may confirm its leader, promise, and let a successor take over at
 * once. The leader then acknowledges a call while that confirmation is still valid, which violates oneGroup.
 *
 * The model simplifies these things:
 *
 * - Raft is one committed state, of which each voter has a copy that may lag. There are no uncommitted entries, and
 *   the voters never change.
 * - The network and discovery do not appear. Instead, a leader may take voters for silent at any time, and a voter
 *   may promise although it has a leader.
 * - The target is its newest claim and a list of backups. A write is sent, takes effect and is answered in three
 *   steps. At most one late write is under way.
 * - Successors begin, save, prune and die, but their own leases are not modelled.
 * - Disks are all copied at one moment, and restored together, once.
 */

#include "defined.pml" /* written by spin.ts */
#include "checking.pml"
#include "state.pml"
#include "calls.pml"
#include "target.pml"
#include "leading.pml"
#include "closing.pml"
#include "takeover.pml"
#include "restarts.pml"
#include "recovery.pml"

#define STEP(condition, action) \
  :: d_step { present == 0 && (condition) -> PRINT(#action); action; skip }

#define CHANGE(condition, action) \
  STEP(changeCount < CHANGES && leader != NOBODY && LEADS(leader) && (condition), changeCount++; action)
#define NAME(voters) \
  CHANGE(IN(voters, NAMINGS), setNamed(voters)) \
  CHANGE(IN(voters, NAMINGS) && DROPPABLE != 0, drop(); setNamed(voters))
#define CLOSE(voters) \
  CHANGE(IN(voters, CLOSINGS) && record.closing == 0 && GUARD(leaderInList, IN(leader, voters)), beginClosing(voters))

/* The leader may take any voters to be those that answer, and may change its mind at any time. */
proctype Leader(byte i) {
  do
  STEP(CAN_COMMIT && !settled, settle())
#if NAMINGS
  NAME(0) NAME(1) NAME(2) NAME(3) NAME(4) NAME(5) NAME(6) NAME(7)
#endif
#if CLOSINGS
  CLOSE(3) CLOSE(5) CLOSE(6) CLOSE(7)
  CHANGE(MAY_REOPEN(leader), reopen(leader))
#endif
  CHANGE(MAY_RESTORE(leader), restore(leader))
  STEP(writeCount < WRITES && leader != NOBODY && SERVES(leader, CONFIRMING), writeData())
  od
}

proctype Voter(byte i) {
  do
  STEP(electionCount < ELECTIONS && IN(i, CANDIDATES & ~cut) && MAJORITY(VOTERS & ~cut), elect(i))
  STEP(deposed == i, stepDown(i))
  STEP(deposed != i && !IN(i, cut) && IS_BEHIND(i), catchUp(i))
  STEP(IN(i, RESTARTING), restart(i))

  STEP(MAY_RENEW(i), renew(i))
  STEP(writes[i].progress == landed && writes[i].purpose == renewal, learnOfRenewal(i))
  STEP(CALLS && MAY_PERMIT(i), givePermit(i))

#if PROMISING
  STEP(IN(i, PROMISING) && MAY_PROMISE(i), promise(i))
  STEP(promised[i] != 0 && !IN(i, quiet), becomeQuiet(i))
  STEP(MAY_END_PROMISE(i), endPromise(i))
  STEP(IN(i, WAIVING) && MAY_WAIVE(i), waive(i))
#endif

  STEP(IN(i, SAVING) && MAY_SAVE(i), save(i))
#if CLOSINGS
  STEP(TAKES_PART(i) && !IN(i, cut), cutConnections(i))
  STEP(MAY_ADD_ID(i), addId(i))
#endif
  od
}

#define MAY_TRY (IDLE(i) && i != leader && newest.group < SUCCESSORS)
#define TAKE_OVER(best) \
  STEP(MAY_TRY && MAY_TAKE_OVER, takeOver(i, takeover, best)) \
  STEP(MAY_TRY && LAST_ROW && lapsed, takeOver(i, lastRow, best))

proctype Successor(byte i) {
  do
  TAKE_OVER(NEWCOMER)
  STEP(HAS_WON(i), beginGroup(i))
#if BACKUPS
  TAKE_OVER(0) TAKE_OVER(1) TAKE_OVER(2)
  STEP(IN(newest.group, running) && backupCount < BACKUPS, saveAsSuccessor())
#endif
  od
}

/* The last successor that the bounds allow need not give up, since it can wait for ever to the same effect. */
proctype ClaimWrite(byte i) {
  do
  STEP(writes[i].progress == sent, land(i))
  STEP(i != LATE && !IDLE(i) && writes[i].claim.group < SUCCESSORS, abandon(i))
  STEP(i == LATE && !IDLE(i), forget(i))
  od
}

proctype Upload(byte i) {
  do
  STEP(backups[i].progress == sent, backups[i].progress = landed)
  STEP(i > 0 && backups[i].progress != 0 && GUARD(pruneAfterUpload, backups[i].progress != sent), prune(i))
  od
}

proctype Call(byte i) {
  do
  STEP(!HAS(checkBeforeAnswer) && MAY_ACKNOWLEDGE, admitted = true)
  STEP(running != 0 && !committed && CAN_COMMIT && settled, commitCall())
  STEP(committed && (admitted || MAY_ACKNOWLEDGE), acknowledge())
  od
}

proctype World(byte i) {
  do
  STEP(!lapsed && newest.group < SUCCESSORS && (PROMISING != 0 || LAST_ROW), lapseClaim())
  STEP(PAST && !wasPutBack && copied.round == 0, copyDisks())
  STEP(copied.round != 0, putDisksBack())
  :: atomic {
      present == 0 && MAY_RECOVER && (SOUGHT != oneGroup && SOUGHT != dataKept);
      if :: present = 3 :: present = 5 :: present = 6 :: present = 7 fi;
      d_step { gather() };
      if
      :: d_step { printf("STEP %d recoverWithTarget(i)\n", present); recoverWithTarget() }
      :: d_step { printf("STEP %d recoverWithoutTarget(i)\n", present); recoverWithoutTarget() }
      fi;
      d_step { endHistory() }
    }
  od
}

/* Voter 0 leads, and has a lease. Its claim names all voters, or nobody, like that of a new group. */
init {
  byte i;
  atomic {
    readChoices();
    if
    :: record.named = VOTERS
    :: IN(0, NAMINGS) -> record.named = 0
    fi;
    d_step {
      record.round = 1; record.needed = record.named; record.termEnds[0] = OPEN;
      commit(0);
      newest.round = 1; newest.named = record.named;
      settled = true; written = 1; lease = true
    };
    run World(0); run Leader(0);
    for (i : 0 .. LATE) {
      WHEN(i < NEWCOMER) run Voter(i) END;
      WHEN(i < BACKUPS) run Upload(i) END;
      WHEN(IN(i, TAKING)) run Successor(i) END;
      run ClaimWrite(i)
    }
    WHEN(CALLS) run Call(0) END
  }
}
