/* The state. The voters are 0, 1 and 2. A set is a byte with one bit for each element. */

#define NEWCOMER 3
#define NOBODY 4
#define VOTERS 7
#define SUBSET(a, b) (((a) & ~(b)) == 0)
#define MAJORITY(set) ((set) == 3 || (set) >= 5)

/* Groups are numbered by their place in the chain of claims. */
#define OLD 0
#define OPEN 255

/* The replicated state after some entry: the lease record, and the application's data. */
typedef Record {
  byte round;
  byte named;
  byte needed;
  byte closing;                  /* the round in which the closing began, or 0 */
  byte closers;                  /* the voters that it lists */
  byte term;                     /* the id of the latest term */
  byte termEnds[ELECTIONS + 2];  /* for each id, the first index of the next term, OPEN, or 0 if it is unknown */
  byte index;
  byte data                      /* the set of acknowledged writes */
}

typedef Claim {
  byte group;
  byte round;
  byte named;
  byte closing;
  byte ids;       /* the voters that have ended in that closing */
  byte released;
  byte term;      /* with `index`, what its writer had applied */
  byte index;
  byte saved;     /* the highest index at which the group has begun a backup */
  byte kept       /* a set of numbers: pruning keeps the newest backup below each */
}

mtype:Progress = { sent, landed, pruned };
mtype:Purpose = { renewal, saving, ending, takeover, lastRow };

/* A conditional write of the claim that follows the newest. */
typedef Write {
  mtype:Progress progress;
  mtype:Purpose purpose;
  byte data;  /* what is to be saved, or what the new group begins from */
  byte term;  /* the term of what is to be saved */
  Claim claim
}

typedef Backup {
  mtype:Progress progress;
  byte group;
  byte term;
  byte index;
  byte data;
  byte kept
}

/* Raft. */
Record record;      /* what is committed */
Record applied[3];  /* what each voter has applied */
byte leader;
bool settled;       /* the leader has applied all entries of earlier terms */
byte deposed = NOBODY;  /* a former leader that has not noticed */

/* The voters' disks. Both are rounds, or 0. */
byte promised[3];
byte waived[3];

/* The memory of processes. */
byte written;    /* the latest round of which the leader knows that it has written a claim */
bool heard;      /* instances have been told of a promise for the newest claim, and its 9 s are over */
bool unused;     /* the writer of the newest claim has given up its takeover */
byte cut;        /* the voters that have cut their connections in order to end */
byte barred[3];  /* the latest closing in which each process can take no part */

/* The target. Slot LATE has a write for whose answer nobody waits any longer. */
#define LATE 4
Claim newest;
Write writes[5];
Backup backups[BACKUPS + 1];
byte backupCount;

/* Time. Whatever allows a member to acknowledge lasts until some wait proves that it is over. */
bool lease;   /* some member may still count on a lease */
bool lapsed;  /* the newest claim has lapsed */
byte quiet;   /* the voters that have a promise, and have confirmed nobody for 9 s */

/* The successors. */
byte running;
byte successorData[SUCCESSORS + 1];

/* What only the checks and the bounds read. */
bool tookLastRow;
bool fromPast;  /* the directories were put back, and their group has not written a claim since */
bool wasPutBack;
byte changeCount, electionCount, writeCount;

/* Scratch variables, which mean nothing outside one step. */
hidden byte j, k, found, scratch;

inline copyRecord(to, from) {
  to.round = from.round; to.named = from.named; to.needed = from.needed;
  to.closing = from.closing; to.closers = from.closers;
  to.term = from.term; to.index = from.index; to.data = from.data;
  for (k : 0 .. ELECTIONS + 1) { to.termEnds[k] = from.termEnds[k] }
  skip
}

inline copyClaim(to, from) {
  to.group = from.group; to.round = from.round; to.named = from.named;
  to.closing = from.closing; to.ids = from.ids; to.released = from.released;
  to.term = from.term; to.index = from.index; to.saved = from.saved; to.kept = from.kept
}

hidden Claim noClaim;
hidden Record noRecord;

inline forget(w) {
  writes[w].progress = 0; writes[w].purpose = 0; writes[w].data = 0; writes[w].term = 0;
  copyClaim(writes[w].claim, noClaim)
}

#define IDLE(w) (writes[w].progress == 0)
#define CAN_COMMIT (leader != NOBODY && MAJORITY(VOTERS & ~cut))
#define LEADS(i) (leader == i && settled && CAN_COMMIT && applied[i].round == record.round)

/* Whether the log of voter i knows the newest claim. Without PAST, claims have no term, as beside 0.4.0. */
#define KNOWS(i) (!PAST || applied[i].termEnds[newest.term] > (HAS(termEnd) -> newest.index : 0))

/* Whether the process of voter i takes part in the closing that it has applied. */
#define TAKES_PART(i) (applied[i].closing > barred[i] && GUARD(listedLeader, IN(i, applied[i].closers)))
