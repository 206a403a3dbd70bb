/*
 * Three instances without a log, which found an empty group or restore a backup, as in docs/internals/forming.md.
 * They are numbered in the order of their tokens. Each may have any of the targets below, and no rule knows which.
 *
 * - dataKept: No instance whose target has a backup founds an empty group, even if it cannot read the target. No
 *   instance restores a backup once it has heard of a different one.
 * - oneGroup: No two groups begin in one target, and no instance founds two. No founder has a target that another
 *   group has held from the start.
 * - waitsEnd: If the instances find exactly one backup, and have all heard from one another, one of them may restore
 *   it.
 *
 * There are three exceptions. An instance restores its backup before another has announced a different one.
 * Instances found an empty group while they cannot see the only instance with a backup. And instances that neither
 * share a target nor see one another found two groups.
 *
 * Backups never change, and groups never end. The model has no restarts, orders or `mayFound`, and no founder
 * withdraws from a silent proposer.
 */

#include "defined.pml" /* written by spin.ts */
#include "checking.pml"

#define ALL 7
#define NOBODY 3
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set))

/* Instances that have the same of these share it. */
#define NO_TARGET 0
#define EMPTY 1         /* also a directory in the place of a mount */
#define BACKUP 2
#define OTHER_BACKUP 3
#define UNREADABLE 4    /* It has a backup. */
#define HELD 5          /* A group that is out of sight holds its claim, and has yet to save a backup. */

typedef Seeker {
  byte target;
  bool hasRead;
  bool sawClaim;  /* The last reading has shown a claim that may not be taken. */
  byte sight;     /* the instances that have answered it, and itself */
  byte heard;     /* those that had read their target by then */
  byte proposer;  /* whose founding it has accepted */
  byte founders, agreed  /* of its own proposal */
}
Seeker seekers[3];

byte claimed = BIT(HELD);  /* the targets whose claim a group holds */
byte members;              /* the instances with which a group has begun */

#define OWN seekers[i]
#define THOSE_WITH(t) ((seekers[0].target == t) | (seekers[1].target == t) << 1 | (seekers[2].target == t) << 2)
#define FINDERS (THOSE_WITH(BACKUP) | THOSE_WITH(OTHER_BACKUP))
#define SEES_BACKUP(i) (seekers[i].hasRead && IN(i, FINDERS))
#define LOWER(i) (seekers[i].sight & (BIT(i) - 1))

inline readTarget(i) {
  OWN.hasRead = true; OWN.sawClaim = IN(OWN.target, claimed)
}

inline hear(i, j) {
  OWN.sight = OWN.sight | BIT(j);
  WHEN(seekers[j].hasRead) OWN.heard = OWN.heard | BIT(j) END
}

/* The conditional write of the claim succeeds if the target is as it was read. */
#define WINS_CLAIM (OWN.sawClaim == IN(OWN.target, claimed))

inline begin(i, set) {
  CHECK(oneGroup, !IN(OWN.target, claimed) && (set & (members | THOSE_WITH(HELD))) == 0);
  LAST_EVENT(twoGroupsOutOfSight, 1, members != 0);
  WHEN(OWN.target != NO_TARGET) claimed = claimed | BIT(OWN.target) END;
  members = members | set
}

/* Founding an empty group */

#define MAY_PROPOSE (OWN.proposer == NOBODY && LOWER(i) == 0 && COUNT(OWN.sight) >= EXPECT)

inline propose(i) {
  readTarget(i);
  WHEN(GUARD(proposerChecksTarget, !SEES_BACKUP(i) && OWN.target != UNREADABLE && !OWN.sawClaim))
    OWN.proposer = i; OWN.founders = OWN.sight; OWN.agreed = BIT(i)
  END
}

/* An instance that is busy with a proposal of its own answers none. */
#define IS_ASKED(i, j) (IN(i, seekers[j].founders & ~seekers[j].agreed) && OWN.founders == 0)
#define ACCEPTS(i, j) \
  (GUARD(oneProposer, OWN.proposer == NOBODY || OWN.proposer == j) && GUARD(objectToBackup, !SEES_BACKUP(i)) && \
   GUARD(objectIfUnreadable, !OWN.hasRead || OWN.target != UNREADABLE) && GUARD(objectToClaim, !OWN.sawClaim))

inline answer(i, j) {
  WHEN(HAS(founderReads)) readTarget(i) END;
  WHEN(ACCEPTS(i, j)) OWN.proposer = j; seekers[j].agreed = seekers[j].agreed | BIT(i) END
}

/* A proposer may give up at any time, as after an objection or a lost answer. */
#define MAY_WITHDRAW \
  (OWN.proposer != NOBODY && (OWN.proposer == i -> !IN(i, members) : GUARD(founderIsBound, seekers[OWN.proposer].founders == 0)))

inline withdraw(i) {
  OWN.proposer = NOBODY; OWN.founders = 0; OWN.agreed = 0
}

#define MAY_FOUND \
  (OWN.founders != 0 && !IN(i, members) && GUARD(allAccept, OWN.agreed == OWN.founders) && GUARD(claimBeforeFounding, WINS_CLAIM))

inline found(i) {
  CHECK(dataKept, (OWN.founders & (FINDERS | THOSE_WITH(UNREADABLE))) == 0);
  LAST_EVENT(emptyFounding, 1, OWN.founders == ALL);
  LAST_EVENT(backupOutOfSight, 1, FINDERS != 0);
  begin(i, OWN.founders)
}

/* Restoring a backup */

#define WITH_OTHER_BACKUP(i) (FINDERS & ~THOSE_WITH(seekers[i].target))
#define ANNOUNCING_NONE \
  (THOSE_WITH(EMPTY) | THOSE_WITH(HELD) | (HAS(announceNone) -> THOSE_WITH(NO_TARGET) | THOSE_WITH(UNREADABLE) : 0))
#define DEFERS(i) ((LOWER(i) & ~(HAS(passOverNone) -> seekers[i].heard & ANNOUNCING_NONE : 0)) != 0)
#define MAY_RESTORE(i) \
  (SEES_BACKUP(i) && !IN(i, members) && seekers[i].proposer == NOBODY && GUARD(restoreIfFree, !seekers[i].sawClaim) && \
   !DEFERS(i) && GUARD(waitIfBackupsDiffer, (seekers[i].heard & WITH_OTHER_BACKUP(i)) == 0))

inline restore(i) {
  CHECK(dataKept, (OWN.heard & WITH_OTHER_BACKUP(i)) == 0);
  LAST_EVENT(restoreBeforeReading, 1, (OWN.sight & WITH_OTHER_BACKUP(i)) != 0);
  LAST_EVENT(missingMount, 1, seekers[0].target == EMPTY && IN(0, OWN.sight));
  begin(i, BIT(i))
}

/* Once all have read their targets and have heard one another, somebody restores the only backup. */
#define HAS_HEARD_ALL(i) ((seekers[i].heard | BIT(i)) == ALL)
#define HAS_ONE_BACKUP ((THOSE_WITH(BACKUP) == 0) != (THOSE_WITH(OTHER_BACKUP) == 0))

inline check() {
  WHEN(HAS_HEARD_ALL(0) && HAS_HEARD_ALL(1) && HAS_HEARD_ALL(2) && HAS_ONE_BACKUP && members == 0)
    CHECK(waitsEnd, MAY_RESTORE(0) || MAY_RESTORE(1) || MAY_RESTORE(2))
  END
}

#define STEP(condition, action) :: d_step { (condition) -> PRINT(#action); action; check(); skip }
#define MEET(j) STEP(i != j, hear(i, j)) STEP(IS_ASKED(i, j), answer(i, j))

proctype Instance(byte i) {
  do
  /* A proposer takes the claim that it has read before its proposal. */
  STEP(OWN.founders == 0, readTarget(i))
  MEET(0) MEET(1) MEET(2)
  STEP(MAY_PROPOSE, propose(i))
  STEP(MAY_WITHDRAW, withdraw(i))
  STEP(MAY_FOUND, found(i))
  STEP(MAY_RESTORE(i) && GUARD(claimBeforeRestoring, WINS_CLAIM), restore(i))
  od
}

/* A group that is out of sight may begin in the empty target at any time. */
proctype Stranger(byte i) {
  do
  STEP(ALL_TARGETS && THOSE_WITH(EMPTY) != 0, claimed = claimed | BIT(EMPTY))
  od
}

#define GIVE(t) :: t <= BACKUP || ALL_TARGETS -> printf("STEP %d instance i has ", i); printf(#t); printf("\n"); OWN.target = t

init {
  byte i;
  atomic {
    readChoices();
    for (i : 0 .. 2) {
      if
      GIVE(NO_TARGET) GIVE(EMPTY) GIVE(BACKUP) GIVE(OTHER_BACKUP) GIVE(UNREADABLE) GIVE(HELD)
      fi;
      OWN.proposer = NOBODY; OWN.sight = (ALL_IN_SIGHT -> ALL : BIT(i))
    }
    run Instance(0); run Instance(1); run Instance(2); run Stranger(0)
  }
}
