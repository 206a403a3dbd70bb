// The faults that are known and not yet mended. CONTRIBUTING.md says how to add one, under "Known faults".
//
// A listed test stays as it is, and must fail in every run. Let it await the promise that rejects, since
// `.resolves` cuts the message short. An entry that names no existing test fails the second tier. The
// simulator's seeds have a list of their own, which `docs/internals/simulator.md` describes.
//
// A listed test runs with its file. This command runs the listed days:
//
//   LONG=1 npx vitest run packages/app/test/days/days

/** What every entry of the list says. */
export interface Fault {
  /** What the message of the failure must match. It should fit this fault, and no other. */
  readonly failure: RegExp;
  /** What is wrong with Quorate, in whole sentences. */
  readonly cause: string;
}

/** Ordinary or bad days on which one cause does harm. */
export interface FailingDays extends Fault {
  /** Seeds or names, as `npm run days` takes them. */
  readonly days: readonly (number | string)[];
  /** If this is given, the violations of other subjects are no part of this fault. */
  readonly subject?: "admission" | "leadership" | "reads" | "recovery" | "findings";
}

/** A long test that fails. */
export interface FailingTest extends Fault {
  /** The path of its file, from the root of the repository. */
  readonly file: string;
  /** Its name, after those of its suites, as in `on hosts > a burst completes`. */
  readonly test: string;
}

/** Each of these runs in the second tier, and fails it unless it fails as it is listed here. */
export const knownFaults: readonly (FailingDays | FailingTest)[] = [
  {
    days: ["ordinary:158678101"],
    subject: "admission",
    failure: /^(call-failed|much-slower): phase 2, (200 calls of 20000|40 calls of 16) bytes/,
    cause:
      "With syncs of 300 ms, a restarted member refuses a quarter of a first steady load of 4 MB, as in 0.7.0.",
  },
  {
    days: [4114],
    subject: "admission",
    failure: /^much-slower: phase 2, 5 calls of 1000000 bytes/,
    cause:
      "With calls of apply of 1.5 s, a light load hides the fixed delay, which slows the next burst.",
  },
  {
    days: [6040],
    subject: "admission",
    failure: /^call-failed: phase 1, 30 calls .* timeout 3 ms/,
    cause: "The first call of apply has one command, so a second one waits a millisecond longer.",
  },
  {
    days: [6493, 1_600_228_112, 1_713_008_777, 1_713_008_945],
    subject: "admission",
    failure: /^much-slower: phase 1, \d+ calls of 1000000? bytes in a burst/,
    cause: "A first burst of 5 to 12 MB needs more round trips than are allowed, as in 0.7.0.",
  },
  {
    days: [5044, 6422, 247_576_960, 724_258_281],
    subject: "admission",
    failure: /^much-slower: phase \d, \d+ calls of (16|200) bytes/,
    cause:
      "Commands that waited for a slow one share a call of apply with the next slow one, as in 0.6.0.",
  },
  {
    days: [1_600_227_954],
    subject: "admission",
    failure: /^much-slower: phase 1, 300 calls of 200 bytes/,
    cause:
      "If slow calls of apply follow each other, the commands of a follower can wait for two of them.",
  },
  {
    days: [6658, 1_858_744_631],
    subject: "admission",
    failure: /^call-failed: phase 2, [23]00 calls .* timeout (16|29) ms/,
    cause:
      "Calls with a short timeout wait while the log fills its next file, and time out, as in 0.7.0.",
  },
  {
    days: [1_828_647_466],
    subject: "admission",
    failure: /^call-failed: phase 1, 200 calls of 20000 bytes/,
    cause: "Throttled, distant members refuse a seventh of a first steady load, and 0.7.0 a third.",
  },
  {
    days: [442_427_851],
    subject: "admission",
    failure: /^call-failed: phase 4, \d+ calls of 20000 bytes/,
    cause:
      "After a restart, a first 4 MB with a timeout of six syncs is refused in part, as in 0.7.0.",
  },
  {
    days: [724_258_459],
    subject: "admission",
    failure: /^much-slower: phase 3, 2 calls of 1000000 bytes/,
    cause: "Two large commands wait behind a call of apply that blocks for a whole earlier burst.",
  },
  {
    days: [247_576_449],
    subject: "admission",
    failure: /^call-failed: phase 3, 25 calls .* timeout 45 ms/,
    cause:
      "After two large commands on a narrow link, two short calls time out. The reason is not known.",
  },
  {
    days: [247_576_519],
    subject: "admission",
    failure: /^call-failed: phase 1, 150 calls .* timeout 1 ms/,
    cause: "A lone store pauses once for a millisecond, as in 0.7.0. The reason is not known.",
  },
  {
    days: [247_576_639],
    subject: "admission",
    failure: /^much-slower: phase 1, 300 calls of 2000 bytes/,
    cause:
      "With syncs of 300 ms, a round trip that measures no rate keeps the window small for longer.",
  },
  {
    days: [247_576_726],
    subject: "admission",
    failure: /^much-slower: phase 2, 100 calls of 100000 bytes/,
    cause:
      "With syncs of 300 ms, a first burst of 10 MB takes twice as long as in 0.6.0. 0.7.0 is slower.",
  },
  {
    days: [1_858_744_799],
    subject: "admission",
    failure: /^much-slower: phase 3, 50 calls of 100000 bytes/,
    cause:
      "With syncs of 100 ms, a first burst of 5 MB takes twice as long as in 0.6.0. 0.7.0 is slower.",
  },
  {
    days: [1_858_744_638],
    subject: "admission",
    failure: /^much-slower: phase 2, 5 calls of 1000000 bytes/,
    cause:
      "On throttled members, a first burst of 5 MB at a follower takes 1 s, and 0.4 s in 0.7.0.",
  },
  {
    days: ["bad:158678170"],
    failure: /^fault-unreported: phase 2, .* the leader has syncs of 56 ms/,
    cause:
      "Among throttled processes, a disk whose syncs take 54 ms longer than the others is not reported, as " +
      "in 0.8.0. 0.7.0 reports it as slow, although it delays no call.",
  },
  {
    days: ["bad:740457497"],
    failure: /^fault-unreported: phase 2, .* the leader has syncs of 51.5 ms/,
    cause:
      "Syncs that take 50 ms longer than the others are at the threshold, and are not reported. 0.7.0 " +
      "reports them.",
  },
  {
    days: ["bad:740457236", "bad:256443028"],
    failure: /^(call-failed|more-calls-failed|late-to-serve): phase 2, /,
    cause:
      "A sole member on a full disk frees less room from its own files than in 0.7.0, and refuses writes " +
      "for longer.",
  },
  {
    days: ["bad:256442976"],
    failure: /^(more-calls-failed|late-to-serve): phase 2, .* the leader has a full disk/,
    cause:
      "A sole member without snapshots takes writes on a full disk only while the room in its own files " +
      "lasts, which depends on the moment. Over twelve seeds of this day, it refuses 213 writes, as 0.8.0 " +
      "does. 0.7.0 refuses 172: fewer with seven seeds, and more with three.",
  },
  {
    days: ["bad:740457281"],
    failure: /^call-failed: phase 2, 168 calls of 100000 bytes/,
    cause:
      "Near the capacity, a follower refuses 14 large commands that 0.7.0 serves. The reason is not known.",
  },
  {
    days: ["bad:740457313"],
    failure: /^member-called-slow: .* Host 1 has a slow network/,
    cause: "A sound host is reported for a slow network. The reason is not known.",
  },
  {
    days: ["bad:740457371"],
    failure: /^member-called-slow: .* Node 2 has a slow state machine/,
    cause:
      "Under overload, the calls of apply take longer at the followers than at the leader, so equal " +
      "followers are called slow.",
  },
  {
    days: ["bad:740457337"],
    failure: /^late-to-serve: phase 2, .* a follower reaches the leader at 0.5 Mbit/,
    cause:
      "Behind a narrow link, the reads of a follower wait for 6 s, against 0.7 s in 0.7.0. The reason is " +
      "not known.",
  },
  {
    days: ["bad:740457382"],
    failure: /^much-slower: phase 3, 2000 calls of 16 bytes/,
    cause:
      "After an overload, chance decides whether a burst of small commands takes one round or several. It " +
      "takes several with two of four seeds of this day, and in 0.8.0 also with two, though not with this one.",
  },
  {
    days: ["bad:740457385"],
    failure: /^more-calls-failed: phase 3, .* the leader has syncs of 690 ms/,
    cause:
      "With slow syncs and slow calls of apply, 40 large commands are refused, against 11 in 0.8.0. That is " +
      "chance: over six seeds of this day, 83 are refused, and 150 in 0.8.0.",
  },
  {
    days: ["bad:740457390"],
    failure: /^more-calls-failed: phase 2, .* the leader reaches all members at/,
    cause:
      "A load excuses the links of a leader for a minute. So if all its links are narrow, it may go on " +
      "leading, or win the next election, and large commands then fail. Some fail with three of eight seeds " +
      "of this day, and in 0.8.0 with two.",
  },
  {
    days: ["bad:740457488"],
    failure: /^fault-unreported: phase 2, .* the leader reaches all members at/,
    cause:
      "A load excuses the links of a leader for a minute, so a leader whose links are all narrow is not " +
      "named. No call fails. Of six seeds of this day, 0.8.0 names it only with this one.",
  },
  {
    days: ["bad:740457504"],
    failure: /^call-failed: phase 1, 200 reads in a burst/,
    cause:
      "Reads with a short timeout wait behind a long call of apply, and fail, as in 0.8.0. 0.7.0 serves " +
      "them.",
  },
  {
    days: ["bad:913137344"],
    failure: /^call-failed: phase 3, 96 reads/,
    cause:
      "At a follower whose writes take 4 s, five reads time out that 0.8.0 just serves. In 0.7.0, 43 do. " +
      "During the fault, calls fail with two of ten seeds of this day, and in 0.8.0 with one.",
  },
  {
    days: ["ordinary:811000009"],
    subject: "admission",
    failure: /^much-slower: phase 3, 2000 calls of 16 bytes in a burst at a follower/,
    cause:
      "On throttled members with syncs of 300 ms, a burst of small commands at a follower takes 2.6 s, " +
      "and 0.4 s in 0.7.0. The reason is not known.",
  },
  {
    days: ["bad:811000023"],
    failure: /^much-slower: phase 1, 100 reads/,
    cause:
      "Reads beside a burst of costly commands take twice as long as in 0.7.0, as they do in 0.8.0.",
  },
  {
    days: ["bad:102616219"],
    failure: /^(call-failed|overload-warned|more-calls-failed): phase 2, /,
    cause:
      "On hosts whose leader has syncs of 690 ms, a quarter of the large commands are refused, as in 0.8.0. " +
      "0.7.0 serves them. The reason is not known.",
  },
  {
    days: ["bad:102616243"],
    failure: /^much-slower: phase 1, 20 calls of 100000 bytes in a burst/,
    cause:
      "A new leader holds back more than 64 KiB until the witness has offered its room. So a burst right " +
      "after the founding takes 0.2 s longer than in 0.8.0. Half a second later, it does not.",
  },
  {
    days: ["bad:102616305"],
    failure: /^harmed-by-handover: phase 2, 96 calls of 16 bytes/,
    cause:
      "The first slow syncs count as stalls, so a leader whose disk has become slow hands over after 16 s, " +
      "and in 0.8.0 after 11 s. That is no chance: calls are slower with seven of eight other seeds.",
  },
  {
    days: ["bad:102616359"],
    failure: /^harmed-by-handover: phase 2, 96 calls of 16 bytes/,
    cause:
      "Two calls fail around a handover, one in 0.8.0, and none in 0.7.0. The reason is not known.",
  },
  {
    days: ["bad:102616403"],
    failure: /^overload-warned: phase 2, .* the bottleneck is the network/,
    cause:
      "A member whose links are all narrow warns of an overload, as in 0.7.0, although its calls succeed " +
      "after up to 23 s. It warns with six of eight other seeds of this day, and in 0.8.0 with two.",
  },
  {
    days: ["ordinary:102616400"],
    subject: "admission",
    failure: /^much-slower: phase 1, 50 calls of 100000 bytes in a burst at a follower/,
    cause: "A first burst of 5 MB at a follower takes 0.9 s, as in 0.8.0, and 0.3 s in 0.6.0.",
  },
  {
    days: ["ordinary:1411229023"],
    failure: /^much-slower: phase 1, 100 reads/,
    cause:
      "Reads take 2.5 times as long as in 0.6.0, as they do in 0.8.0. The reason is not known.",
  },
];
