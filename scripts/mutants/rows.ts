import type { RowId } from "./mutant.ts";

/** One way in which Raft implementations have gone wrong. */
export interface Row {
  readonly id: RowId;
  /** A short description of the bug. */
  readonly bug: string;
  /** The test that guards against a bug without a mutant. */
  readonly test?: NamedTest;
}

/** A test, by the path of its file from the root of the repository, and by its full name. */
export interface NamedTest {
  readonly file: string;
  readonly name: string;
}

function row(id: RowId, bug: string, test?: NamedTest): Row {
  return { id, bug, ...(test !== undefined && { test }) };
}

const elections: readonly Row[] = [
  row("E1", "a vote is answered before it is durable"),
  row("E2", "a new term is not durable, or a restart forgets it"),
  row("E3", "term and vote are written apart, and a crash comes between"),
  row("E4", "stepping down within a term clears the vote"),
  row("E5", "each append clears the vote"),
  row("E6", "a change of role forgets the vote"),
  row("E7", "votes are counted by answers and not by voters"),
  row("E8", "votes of an earlier campaign count"),
  row("E9", "the own vote counts twice, or too early"),
  row("E10", "a quorum is one too small"),
  row("E11", "the logs of candidates are compared by length first"),
  row("E12", "the logs of candidates are not compared"),
  row("E13", "votes of nodes outside of the group count"),
  row("E14", "a candidate does not yield to the leader of its term"),
  row("E15", "a newer term in an answer is ignored"),
  row("E16", "a deposed leader resets election timers"),
  row("E17", "a vote that is denied resets the election timer"),
  row("E18", "an old leader's message leaves with the new term"),
  row("E19", "a pre-vote of an older term is not answered"),
  row("E20", "pre-votes block one another during a change of membership"),
  row("E21", "a pre-vote raises the term of who is asked"),
  row("E22", "the old leader's own pre-vote is refused"),
  row("E23", "a leader without a majority does not step down"),
  row("E24", "a group of one does not elect itself"),
  row("E25", "a candidate's time is up before slow disks have stored the votes"),
  row("E26", "a rumor that the leader is gone does harm", {
    file: "packages/runtime/test/leadership/fast-failover.test.ts",
    name: "leases run out first, and then nobody waits any longer",
  }),
  row("E27", "an overload, or a slow or hanging member, stops a group", {
    file: "packages/runtime/test/admission/overload.test.ts",
    name: "held commands of a leader keep their order in a handover",
  }),
];

const replication: readonly Row[] = [
  row("R1", "entries of an older term are committed by counting (Figure 8)"),
  row("R2", "every shorter append cuts the log"),
  row("R3", "appends at the start of the log are not compared"),
  row("R4", "a success acknowledges the follower's own tail"),
  row("R5", "a new leader takes the followers' logs for equal to its own"),
  row("R6", "an empty append is not compared"),
  row("R7", "a rejection moves the commit index"),
  row("R8", "a follower commits its own tail"),
  row("R9", "a heartbeat commits more than its receiver has"),
  row("R10", "the quorum's index is taken from an unsorted list"),
  row("R11", "a leader counts what its own disk does not have"),
  row("R12", "a follower acknowledges what its disk does not have"),
  row("R13", "a notice for overwritten entries counts for others (ABA)"),
  row("R14", "a client is answered before its entry is committed"),
  row("R15", "a late rejection takes a follower back behind what it acknowledged"),
  row("R16", "a rejection with a wrong index is repeated for ever"),
  row("R17", "heartbeats undo the search for the place where logs part"),
  row("R18", "many conflicting entries are never overcome"),
  row("R19", "a window is never freed"),
  row("R20", "an append before the compacted range deletes the log"),
  row("R21", "an append before the compacted range stops the node"),
  row("R22", "a leader lets its own log be overwritten"),
  row("R23", "an entry is committed without a quorum of voters"),
  row("R24", "a smaller quorum does not commit what waits", {
    file: "packages/core/test/scenarios.test.ts",
    name: "scenario change-quorum-shrinks.txt",
  }),
  row("R25", "the count of uncommitted bytes leaks"),
  row("R26", "a connection is kept although nothing arrives", {
    file: "packages/sim/src/whole/ports/frame-network.test.ts",
    name: "where large packets get lost, nothing arrives until a connection carries small ones",
  }),
  row("R27", "a peer whose name is slow to look up is never reached", {
    file: "packages/sim/src/whole/ports/frame-network.test.ts",
    name: "a name that takes longer than an attempt to connect is found by the next",
  }),
];

const storage: readonly Row[] = [
  row("D1", "entries count as applied before they are"),
  row("D2", "a restart takes what was committed for applied"),
  row("D3", "a state machine ahead of the stored commit index stops its node"),
  row("D4", "a commit index is durable before the entries that it names"),
  row("D5", "a torn tail is fatal, or accepted"),
  row("D6", "rot in the middle of the log cuts it"),
  row("D7", "a failed sync is ignored, or tried again"),
  row("D8", "an overwriting append is not synced"),
  row("D9", "a tail that was cut comes back"),
  row("D10", "a node with an empty disk takes part under its old id"),
  row("D11", "snapshot, log and hard state are written in the wrong order"),
  row("D12", "the durable index is not rolled back with the log"),
  row("D13", "entries kept in memory differ from those stored"),
  row("D14", "a node whose disk hangs leads on, or campaigns", {
    file: "packages/runtime/test/leadership/monitors.test.ts",
    name: "a leader whose disk is stuck hands over, and keeps still until the disk goes on",
  }),
  row("D15", "a state that is not the group's is served, or one that is stops its node"),
  row("D16", "a disk that is full of log stays full, or takes more than it has room for"),
  row("D17", "groups that began apart become one, and one loses its log"),
  row("D18", "a buffer is freed while somebody still reads it", {
    file: "packages/runtime/test/state/freed-buffers.test.ts",
    name: "with a tail of 100000 bytes, all get whole commands",
  }),
  row("D19", "a node whose log was deleted goes on, or ends with the last copy of the data"),
];

const snapshots: readonly Row[] = [
  row("S1", "an old snapshot cuts a newer log"),
  row("S2", "a conflicting entry stays at the snapshot's index"),
  row("S3", "the whole log is dropped for a snapshot of its beginning"),
  row("S4", "a snapshot keeps an outdated membership"),
  row("S5", "installing a snapshot races with applying"),
  row("S6", "a snapshot has no membership"),
  row("S7", "a snapshot is refused by an outgoing voter"),
  row("S8", "the leader waits for ever for a snapshot's end"),
  row("S9", "a snapshot is of more than was applied"),
  row("S10", "a snapshot has no sessions"),
];

const membership: readonly Row[] = [
  row("M1", "a change before the first commit of the leader's term"),
  row("M2", "several nodes change at once without joint consensus"),
  row("M3", "a node campaigns with a configuration not yet applied"),
  row("M4", "a second change while one is under way"),
  row("M5", "an election by a quorum of the union"),
  row("M6", "a joint commit by one majority"),
  row("M7", "a joint configuration is never left"),
  row("M8", "a learner counts in a quorum"),
  row("M9", "a learner comes back as a voter"),
  row("M10", "a promoted learner refuses to vote"),
  row("M11", "a removed leader never steps down"),
  row("M12", "a removed leader steps down too early"),
  row("M13", "a removed node disturbs the group"),
  row("M14", "a removed leader counts itself"),
  row("M15", "replication goes on to removed nodes, or stops for learners"),
  row("M16", "a dead node that is added blocks the leader"),
  row("M17", "a half replicated change blocks elections"),
  row("M18", "a learner votes before it has restored its snapshot", {
    file: "packages/runtime/test/members/restoring-learner.test.ts",
    name: "an add on the leader waits for a restore that outlasts its timeout",
  }),
  row("M19", "a witness drops or skips entries that a voter with state needs"),
  row("M20", "the disk of a witness stops a group"),
  row("M21", "a witness leads when it need not, or does not when it must"),
  row("M22", "a witness is taken for a member with state, or joins a group that cannot take it", {
    file: "packages/runtime/test/witness/witness.test.ts",
    name: "a witness and snapshots it sends none to a member that is behind its log",
  }),
];

const clients: readonly Row[] = [
  row("L1", "a new leader answers reads before its first commit"),
  row("L2", "a read is answered without a majority"),
  row("L3", "an old confirmation counts for a newer read"),
  row("L4", "a read is answered before the state is new enough"),
  row("L5", "a lease outlives its clock"),
  row("L6", "a lease outlives a transfer of leadership"),
  row("L7", "proposals go on during a transfer of leadership"),
  row("L8", "a transfer of leadership never ends"),
  row("L9", "a transfer of leadership waits for a pre-vote"),
  row("L10", "a forwarded read is never answered"),
  row("L11", "a write is visible before it is committed"),
  row("L12", "a command that is sent again is executed twice"),
  row("L13", "a command that later commits is called lost"),
  row("L14", "another command at the same index answers the client"),
  row("L15", "a command is logged that a member lacks", {
    file: "packages/typed/test/deploys.test.ts",
    name: "deploys and rollbacks amid faults stop no member: seed 1",
  }),
  row("L16", "a command is refused that every working member has", {
    file: "packages/typed/test/versions.test.ts",
    name: "a member that goes back after the first use says what it lacks, and stops nobody else",
  }),
  row("L17", "a command passes an earlier one of the same caller", {
    file: "packages/runtime/test/calls/order.test.ts",
    name: "the commands of a session keep their order when its leader falls silent",
  }),
  row("L18", "a command of a deposed leader takes effect in a later term"),
];

const store: readonly Row[] = [
  row("K1", "a transaction is checked wrongly before it enters the log"),
  row("K2", "absent keys or ranges are compared wrongly"),
  row("K3", "the parts of a transaction see the wrong state"),
  row("K4", "a transaction does not fail as a whole"),
  row("K5", "revisions are counted wrongly"),
  row("K6", "a compaction takes too much, or is not refused"),
  row("K7", "the revision or the state is another after a restart"),
  row("K8", "a read of the store is stale or torn"),
  row("K9", "a local read needs a leader", {
    file: "packages/store/test/guards.test.ts",
    name: "a local read needs no leader",
  }),
  row("K10", "a write is said not to be applied, or is applied again"),
  row("K11", "bytes are compared as text"),
  row("K12", "a watch begins at the wrong revision"),
  row("K13", "a watch divides or repeats a revision"),
  row("K14", "a watch goes back in time"),
  row("K15", "a watch is wrong at the compacted revision"),
  row("K16", "previous values or filters are wrong"),
  row("K17", "progress is ahead of the changes"),
  row("K18", "a slow reader loses changes, or costs without a limit"),
  row("K19", "a watch misses what came in a snapshot"),
  row("K20", "a renewal is acknowledged that may not hold"),
  row("K21", "a new leader ends a lease early", {
    file: "packages/store/test/guards.test.ts",
    name: "a new leader lets a lease last if another has heard of a renewal",
  }),
  row("K22", "an outdated expiry takes effect", {
    file: "packages/store/test/guards.test.ts",
    name: "an expiry counts only for its own grant, in its own term",
  }),
  row("K23", "a lease outlives its time"),
  row("K24", "the keys or the limits of a lease are wrong"),
  row("K25", "a format is used that a member has not agreed to"),
  row("K26", "the switch of format is not one point in the log"),
  row("K27", "a format is never switched"),
  row("K28", "a lock has too many holders"),
  row("K29", "a fence does not grow"),
  row("K30", "the key of a lock is left behind"),
  row("K31", "a slot of a job starts twice"),
  row("K32", "a wrong clock silences a job", {
    file: "packages/coordinate/test/jobs.test.ts",
    name: "each slot runs once and on time with clocks that are ahead by 30000, 0",
  }),
  row("K33", "restarts give a lease more time", {
    file: "packages/sim/test/platform/progress.test.ts",
    name: "with fixed members the lease of a dead holder ends although members restart more often than its ttlMs",
  }),
  row("K34", "a restart ends a lease that is held"),
  row("K35", "a dead process has a say", {
    file: "packages/sim/test/platform/progress.test.ts",
    name: "with fixed members dead processes do not keep a slot from being due",
  }),
  row("K36", "a living process is taken for gone"),
  row("K37", "a member leaves while another needs it"),
  row("K38", "slow is taken for dead", {
    file: "packages/sim/test/platform/progress.test.ts",
    name: "with fixed members a job that has fallen lateMsMax behind runs slots again",
  }),
  row("K39", "what is stuck does not say so once"),
  row("K40", "a call is not checked against the rules"),
  row("K41", "a right outlasts its revocation"),
  row("K42", "what the rules allow is refused"),
  row("K43", "a counter passes its maximum, or outlasts its time"),
  row("K44", "updates that share a write act on a value that was never there"),
  row("K45", "an exit looks like a crash"),
  row("K46", "an exit gives back what is still in use"),
  row("K47", "an application does not notice that its member's thread has stopped"),
  row("K48", "a key ends before its time to live has passed"),
  row("K49", "a key outlives its time to live"),
  row("K50", "the budget of windows drops what it must keep"),
  row("K51", "a sum or an index of the state drifts, on all members alike"),
  row("K52", "a rate limit allows more than its tolerance"),
  row("K53", "a rate limit with a tolerance refuses below its limit"),
];

/** Numbered like the tests in packages/sim/test/platform. */
const forming: readonly Row[] = [
  row("F1", "instances with disjoint views found two groups, and keep them"),
  row("F2", "an instance that sees too few founds a group"),
  row("F3", "a group without a leader is replaced"),
  row("F4", "a group that is cut off is replaced"),
  row("F5", "bad answers of discovery lead to a second group"),
  row("F6", "a founding neither completes nor starts over", {
    file: "packages/sim/test/platform/founding.test.ts",
    name: "6: a group forms if founders die once the proposer has begun, and are replaced",
  }),
  row("F7", "dead voters raise the majority"),
  row("F8", "silence demotes too many voters"),
  row("F9", "an old instance goes before the new one has caught up"),
  row("F10", "voters that stop together are not planned together"),
  row("F11", "the number of voters does not fit the instances", {
    file: "packages/sim/test/platform/voters.test.ts",
    name: "8: slow deaths leave three voters, however long they stay dead",
  }),
  row("F12", "an instance that was removed cannot return"),
  row("F13", "only the last instance to stop can start the group", {
    file: "packages/sim/test/platform/leaving.test.ts",
    name: "13: where folders last, all stop in turn, and the last need not return",
  }),
  row("F14", "members that have moved do not find one another", {
    file: "packages/sim/test/platform/leaving.test.ts",
    name: "22: a snapshot that outlasts the grace is named beforehand, and loses nothing",
  }),
  row("F15", "joiners that crash are promoted, or fill the table", {
    file: "packages/forming/src/rules/voters.test.ts",
    name: "2 voter, dead voter, unproven learner become 1,2,3 + 4",
  }),
  row("F16", "an id is used twice"),
  row("F17", "data is lost without a word, or without need"),
  row("F18", "a new origin repeats old fences"),
  row("F19", "a stale machine leads"),
  row("F20", "a change of leader breaks a swap"),
  row("F21", "a blocked event loop is taken for a death", {
    file: "packages/sim/test/platform/voters.test.ts",
    name: "21: a leader that was paused itself does not take the others for gone",
  }),
  row("F22", "one zone holds a majority", {
    file: "packages/sim/test/platform/voters.test.ts",
    name: "22: a status names the zone that holds a majority, until a vote has moved",
  }),
  row("F23", "a stranger, or an older version, is taken for a fellow"),
  row("F24", "a rollout by kills outruns the swaps"),
  row("F25", "survivors wait for a majority that is gone, or give up one that may return"),
  row("F26", "a dead voter is not replaced before the next dies"),
  row("F27", "a single voter comes to depend on a newcomer"),
  row("F28", "instances that crash in a loop keep a sound one from starting"),
  row("F29", "the last instances go before their replacements have started"),
  row("F30", "a group is founded beside one that is out of reach"),
  row("F31", "two sides of a partition both acknowledge"),
  row("F32", "two services merge"),
  row("F33", "a copied directory is believed"),
  row("F34", "writes end with the last instance, although there is a backup target"),
  row("F35", "a faulty backup target is trusted"),
  row("F36", "a majority acknowledges beside the voter that has taken its claim"),
  row("F37", "a dead machine stops a healthy majority", {
    file: "packages/sim/test/platform/arbiter.test.ts",
    name: "37: a majority serves beside a listed dead machine while discovery fails, with a target",
  }),
  row("F38", "an old log wins over a newer backup"),
  row("F39", "the first instance to return replaces intact directories"),
  row("F40", "a group that was cut off and replaced goes on, or loses its state"),
  row("F41", "a claim lapses because the target has failed"),
  row("F42", "a recovery that the target allows never comes", {
    file: "packages/sim/test/platform/arbiter.test.ts",
    name: "42: the survivor of two dead machines that stay listed serves within lossWaitMs and 15 s",
  }),
  row("F43", "directories from the past pass for current ones"),
  row("F44", "voters keep or use their rights after the target has failed"),
  row("F45", "a group serves although its claim is released"),
  row("F46", "a stranger is taken for a successor", {
    file: "packages/forming/test/succession.test.ts",
    name: "a target in which a trial has run on copies of /./ does not replace the group that moves there",
  }),
  row("F47", "a target that is not shared counts as an arbiter", {
    file: "packages/forming/test/succession.test.ts",
    name: "a target for each voter is no arbiter, whoever has led",
  }),
  row("F48", "a move to another target pauses the group"),
  row("F49", "a group begins without the backup that one of its instances has found", {
    file: "packages/forming/test/different-targets.test.ts",
    name: "new instances with different targets in place 1 found no group while one cannot tell whether there is a backup",
  }),
];

const hosts: readonly Row[] = [
  row("H1", "a frame reaches the wrong group"),
  row("H2", "a live host vouches for a copy that is dead", {
    file: "packages/sim/test/services/hosts/scenarios.test.ts",
    name: "an idle group whose leader loses its directory on a live host elects, and is made whole",
  }),
  row("H3", "an idle group waits for a host that is dead", {
    file: "packages/sim/test/services/hosts/scenarios.test.ts",
    name: "an idle group whose leader's host stands still elects within four timeouts",
  }),
  row("H4", "a frame of an earlier run is taken for a new one", {
    file: "packages/host/test/links.test.ts",
    name: "the answer to one run of a copy does not end a call of the next",
  }),
  row("H5", "a copy begins anew after its directory was lost"),
  row("H6", "a call that goes to another host takes effect twice"),
  row("H7", "a removed group goes on acknowledging calls"),
  row("H8", "two state machines of one name and shard overlap on a host"),
  row("H9", "a restored group is not the saved one, or is left half-made"),
  row("H10", "a call that must not create a group creates one, or denies one that exists"),
];

/** The catalogue of pitfalls. */
export const rows: readonly Row[] = [
  elections,
  replication,
  storage,
  snapshots,
  membership,
  clients,
  store,
  forming,
  hosts,
].flat();
