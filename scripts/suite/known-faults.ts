// The faults that are known and not yet mended. CONTRIBUTING.md says how to add one, under "Known faults".

/** What every entry of the list says. */
export interface Fault {
  /** What the message of the failure must match. It should fit this fault, and no other. */
  readonly failure: RegExp;
  /** What is wrong with Quorate, in whole sentences. */
  readonly cause: string;
}

/** Seeds of the simulator that fail for one cause. */
export interface FailingSeeds extends Fault {
  /** `core`, or the value of `quorate sim --service`. */
  readonly service:
    | "core"
    | "registers"
    | "store"
    | "deploys"
    | "forming"
    | "hosts"
    | "state-machines"
    | "overload"
    | "slowness";
  readonly seeds: readonly number[];
}

/** Ordinary days on which one cause does harm. */
export interface FailingDays extends Fault {
  /** Seeds or names, as `npm run days` takes them. */
  readonly days: readonly (number | string)[];
  /** The violations of the other subject are no part of this fault. */
  readonly subject: "admission" | "leadership";
}

/** A long test that fails. */
export interface FailingTest extends Fault {
  /** The path of its file, from the root of the repository. */
  readonly file: string;
  /** Its name, after those of its suites, as in `on hosts > a burst completes`. */
  readonly test: string;
}

/** Each of these runs in the second tier, and fails it unless it fails as it is listed here. */
export const knownFaults: readonly (FailingSeeds | FailingDays | FailingTest)[] = [
  {
    days: ["hosts-after-a-silent-link", 224],
    subject: "leadership",
    failure: /^not-placed/,
    cause: "After a link between hosts was silent, nearly all leaders stay on the third host.",
  },
  {
    days: ["preferred-member-after-its-replay", 419],
    subject: "leadership",
    failure: /^(member-called-slow: .* slow state machine|not-placed)/,
    cause: "A member that replays its log counts as slow, and its priority is then ignored.",
  },
  {
    days: ["follower-restarts-beside-databases", 80],
    subject: "leadership",
    failure: /^member-called-slow: .* compared with less than 1 ms/,
    cause: "A member that has just started has no figures yet, and they count as 0.",
  },
  {
    days: ["throttled-processes", "throttled-hosts", 299],
    subject: "leadership",
    failure: /^(member-called-slow: .* slow network|leader-replaced)/,
    cause: "Processes with equal quotas of processor time blame each other's links.",
  },
  {
    days: ["slow-database-everywhere", 295],
    subject: "leadership",
    failure: /^leader-replaced/,
    cause: "A leader hands over for a slow call of `apply`, although it is as slow on all members.",
  },
  {
    service: "overload",
    seeds: [4149],
    failure: /capacity-not-used: .*"at":"follower".* 0\.[67]\d of the capacity/,
    cause:
      "With round trips of 300 ms and syncs of 100 ms, callers at a follower get less than three quarters " +
      "of the capacity.",
  },
  {
    service: "overload",
    seeds: [6024],
    failure:
      /write-not-applied: .* failed busy, with {"load":"waiting-callers","factor":1,"at":"all"/,
    cause:
      "Work that needs just over half of the timeout is refused in part, although it would fit.",
  },
  {
    service: "overload",
    seeds: [925_985_570_779],
    failure:
      /write-not-applied: .* failed busy, with {"load":"waiting-callers","factor":1,"at":"all"/,
    cause:
      "Callers at the leader get more than their share of a full link, so those at a follower are refused.",
  },
  {
    file: "packages/sim/src/whole/overload/leader-return.long.test.ts",
    test: "a host gets its leaderships back within three minutes of a short cut of one link",
    failure: /not-placed: after the cut/,
    cause:
      "Placement takes a handover for a broken link for an operator's choice, and waits for ten minutes. " +
      "The seeds of `overload` allow that wait, in `offerBackMs`.",
  },
  {
    file: "packages/sim/src/whole/state-machines/simulate.long.test.ts",
    test: "state machines whose calls all take 8 s keep their leader for minutes",
    failure: /leader-not-kept: .* the term has grown by/,
    cause:
      "Slow calls of `apply` end at different entries, so some voter is often ahead, and the handover to " +
      "it has no backoff. The seeds of `state-machines` allow a few such handovers, in `stalledMs`.",
  },
];
