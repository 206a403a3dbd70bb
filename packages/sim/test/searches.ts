import { at, type MemberChange, type NodeId } from "@quorate/core";
import type { Bound } from "../src/explore/bound.ts";
import { explore, type ExploreOptions, type ExploreReport } from "../src/explore/explore.ts";
import type { Situation } from "../src/explore/situations.ts";
import { type StandardExploration, standardExplorations } from "../src/explore/standard.ts";

/** A search that must be complete, and the situations that it is there for. */
export interface Search extends StandardExploration {
  readonly reaches?: readonly Situation[];
}

const usual = { nodes: 3, terms: 2, entries: 0, crashes: 1, duplicates: 0, heartbeats: 0 };
const repeating = { duplicates: Infinity, heartbeats: Infinity };
const reading = { ...repeating, crashes: 0, hasNotices: true };
const led = { isLed: true, timeouts: 1 };
const withLearner = { ...led, founders: 2, learners: [3] };

const slow: ExploreOptions = {};
const instant: ExploreOptions = { writesMax: 0 };
const holding: ExploreOptions = { raft: { holdMessages: true } };

const add = (id: NodeId): MemberChange => ({ kind: "add-learner", id });
const promote = (id: NodeId): MemberChange => ({ kind: "add-voter", id });
const remove = (id: NodeId): MemberChange => ({ kind: "remove", id });

const failover = ["refused pre-vote", "ignored request", "step-down", "second leader"] as const;
const replacement = ["promotion", "joint restart", "joint left", "leader removed"] as const;

function search(
  part: Partial<Bound>,
  options: ExploreOptions,
  ...reaches: readonly Situation[]
): Search {
  return { bound: { ...usual, ...part }, options, reaches };
}

/**
 * All searches that `docs/internals/models.md` quotes. That page and the mutants name a search by its
 * place in this list, from 1 on, so add new ones at the end.
 */
export const searches: readonly Search[] = [
  // 1 to 9: without pre-vote and check-quorum.
  ...standardExplorations,
  search(repeating, slow),
  search({ entries: 1, crashes: 0 }, slow),
  search({ ...reading, nodes: 2, entries: 1, crashes: 1, reads: 2 }, instant),
  search({ ...reading, terms: 1, reads: 2 }, instant),
  search({ ...reading, reads: 1 }, instant),

  // 10 to 15: the default options.
  search({ ...repeating, terms: 1, timeouts: Infinity }, holding, "refused pre-vote", "lost write"),
  search({ nodes: 2, entries: 1, timeouts: 3 }, holding, ...failover, "lost write"),
  search({ timeouts: 2 }, instant, ...failover, "replaced entry"),
  search({ ...led, ...repeating, timeouts: Infinity }, slow, ...failover, "lost write"),
  search({ ...led, entries: 1 }, holding, ...failover, "replaced entry", "lost write"),
  search({ ...led, entries: 1, timeouts: 2 }, instant, ...failover, "replaced entry"),

  // From 16 on: the default options, and changes of members.
  search(
    {
      nodes: 2,
      founders: 1,
      timeouts: 2,
      heartbeats: 1,
      changes: [[add(2)], [promote(2), remove(1)]],
    },
    slow,
    "learner",
    ...replacement,
    "joint election",
    "lost write",
  ),
  search(
    { ...led, terms: 1, timeouts: 0, founders: 2, changes: [[add(3)], [promote(3)], [remove(1)]] },
    slow,
    "learner",
    "promotion",
    "leader removed",
    "lost write",
  ),
  search(
    { ...withLearner, changes: [[promote(3)]] },
    slow,
    "promotion",
    "second leader",
    "lost write",
  ),
  search(
    { ...led, changes: [[remove(1)]] },
    instant,
    "removal",
    "second leader",
    "replaced change",
  ),
  search(
    { ...withLearner, changes: [[promote(3), remove(1)]] },
    instant,
    ...replacement,
    "joint election",
  ),
  search(
    {
      ...led,
      nodes: 4,
      founders: 3,
      learners: [4],
      terms: 1,
      timeouts: 0,
      changes: [[promote(4), remove(1)]],
    },
    instant,
    ...replacement,
  ),
];

/** Runs the search with `number`. Throws a `Counterexample` if it finds one. */
export function runSearch(number: number): ExploreReport {
  const { bound, options } = at(searches, number - 1);
  return explore(bound, { ...options, statesMax: 20_000_000 });
}
