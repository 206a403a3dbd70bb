/*
 * The second promise. From a state in which the group has not been replaced, the faults stop, the lease runs out,
 * and some majority takes the steps that the rules ask of it. It must then serve, or have one of the listed reasons
 * to pause. The bounds do not apply to these steps, and the history ends with them.
 */

byte present;  /* that majority, or 0 before the recovery */
hidden byte member, pass;

#define PROMISED_SINCE(round) \
  (present & ((promised[0] >= round) | (promised[1] >= round) << 1 | (promised[2] >= round) << 2))
#define WILLING (present & ~PROMISED_SINCE(1))

inline gather() {
  for (member : 0 .. 2) {
    WHEN(IN(member, cut)) restart(member) END
  }
  WHEN(!IN(leader, present)) member = (IN(0, present) -> 0 : 1); elect(member) END;
  deposed = NOBODY; lease = false; heard = false;
  WHEN(!settled) settle() END;
  apply(leader)
}

inline recoverWithTarget() {
  for (pass : 1 .. 3) {
    WHEN(MAY_REOPEN(leader)) reopen(leader); apply(leader) END;
    /* Only a claim of a later round ends a promise, so a promise is a reason for a new round. */
    WHEN(record.named != present || DROPPABLE != 0 ||
         HAS(roundAfterPromise) && pass == 1 && PROMISED_SINCE(record.round) != 0)
      drop(); setNamed(present)
    END;
    WHEN(pass == 1 && MAY_RESTORE(leader)) restore(leader) END;
    WHEN(MAY_RENEW(leader)) renew(leader) END;
    WHEN(!IDLE(leader)) land(leader); learnOfRenewal(leader) END;
    for (member : 0 .. 2) {
      WHEN(IN(member, present) && MAY_END_PROMISE(member)) endPromise(member) END
    }
  }
  CHECK(majorityServes, lease && SERVES(leader, WILLING));
  /* From now on, an outage of the target alone does not stop it. */
  lease = false;
  CHECK(majorityServes, SERVES(leader, WILLING))
}

#define LACKS_VOTER (!SUBSET(record.needed, present))
#define HAS_PROMISE ((record.needed & PROMISED_SINCE(1)) != 0)
#define MAY_HAVE_RELEASED (record.closing != 0)

inline recoverWithoutTarget() {
  WHEN(MAY_REOPEN(leader)) reopen(leader); apply(leader) END;
  setNamed(0);
  for (member : 0 .. 2) {
    WHEN(IN(member, present) && MAY_WAIVE(member)) waive(member) END
  }
  drop(); setNamed(0);
  /* It serves without any confirmation, as plain Raft. */
  CHECK(majorityServes, SERVES(leader, 0) || LACKS_VOTER || HAS_PROMISE || MAY_HAVE_RELEASED);
  LAST_EVENT(readOnlyTarget, 2, lapsed && newest.named == VOTERS && SERVES(leader, 0));
  WHEN(!SERVES(leader, WILLING))
    LAST_EVENT(pauseForVoter, 1, !HAS_PROMISE && !MAY_HAVE_RELEASED);
    LAST_EVENT(pauseForPromise, 1, !LACKS_VOTER && !MAY_HAVE_RELEASED);
    LAST_EVENT(pauseForClosing, 1, !LACKS_VOTER && !HAS_PROMISE)
  END
}

/* Lets most recoveries end in the same state, which saves memory. */
inline endHistory() {
  copyRecord(record, noRecord);
  copyClaim(newest, noClaim);
  for (j : 0 .. 2) { apply(j); promised[j] = 0; waived[j] = 0; barred[j] = 0 }
  present = VOTERS; leader = NOBODY; written = 0; changeCount = 0; electionCount = 0; lapsed = false
}

/* Writes under way, permits, quiet voters and copies of disks do not change a recovery, so it begins without them. */
#define MAY_RECOVER \
  (newest.group == OLD && IDLE(0) && IDLE(1) && IDLE(2) && IDLE(NEWCOMER) && IDLE(LATE) && \
   !MAY_ACKNOWLEDGE && quiet == 0 && copied.round == 0)
