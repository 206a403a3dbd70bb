import {
  ascending,
  at,
  fingerprintMessage,
  type Message,
  RaftNode,
  SeededRandom,
} from "@quorate/core";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import type { Bound } from "./bound.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";
import { HostTable, type Transition } from "./host-table.ts";

// Random groups run on real ticks here. The search, which has no clock, must be able to follow each step.

const bound: Bound = {
  nodes: 4,
  terms: 200,
  entries: 200,
  crashes: Infinity,
  duplicates: 0,
  heartbeats: 0,
  isLed: true,
  changes: [
    [{ kind: "add-learner", id: 4 }],
    [
      { kind: "add-voter", id: 4 },
      { kind: "remove", id: 1 },
    ],
  ],
};

class TickingGroup {
  readonly #table: HostTable;
  readonly #rules: HostRules;
  readonly #random: SeededRandom;
  readonly #hosts;
  readonly #inFlight: Message[] = [];
  /** The messages that the search would have dropped by now. */
  readonly #dropped = new Set<number>();

  constructor(table: HostTable, rules: HostRules, seed: number) {
    this.#table = table;
    // Without `hasTimers`, no step sets a timer, and the input `heartbeat` is a plain tick of any node.
    this.#rules = { ...rules, hasTimers: false };
    this.#random = new SeededRandom(seed);
    this.#hosts = [...table.start.hosts];
  }

  /** Takes a random step, and returns the step of the search that has the same result. */
  step(isNetworkUp: boolean): string {
    const table = this.#table;
    const [slot, input] = this.#choose(isNetworkUp);
    const before = table.hosts.idOf(at(this.#hosts, slot));
    const { host, sent } = stepHost(at(this.#hosts, slot), input, this.#rules);
    const after = table.hosts.idOf(host);
    this.#hosts[slot] = host;
    this.#inFlight.push(...sent);
    this.#checkDropped(slot, after);
    const ids = ascending(sent.map((message) => table.messages.idOf(message))).join();
    const isSame = (to: Transition): boolean =>
      to.host === after && ascending(to.sent).join() === ids;
    const isIdle = after === before && sent.length === 0;
    if (input.kind === "deliver") {
      if (isSame(table.deliver(before, table.messages.idOf(input.message)))) return "deliver";
      return isIdle ? "loss" : `no step for ${fingerprintMessage(input.message)}`;
    }
    if (isIdle) return "nothing";
    const kinds =
      input.kind === "heartbeat" ? ["heartbeat", "timeout", "lose-quorum"] : [input.kind];
    const moves = table.movesOf(before).filter((move) => kinds.includes(move.input.kind));
    return (
      moves.find((move) => isSame(table.follow(before, move)))?.input.kind ??
      `no step for ${input.kind}`
    );
  }

  #checkDropped(slot: number, host: number): void {
    const table = this.#table;
    for (const message of this.#inFlight.filter(({ to }) => to === slot + 1)) {
      const id = table.messages.idOf(message);
      if (table.isStale(host, id)) this.#dropped.add(id);
    }
    const own = [...this.#dropped].filter((id) => table.messageInfoOf(id).to === slot);
    const effective = own.filter((id) => !table.deliver(host, id).isIdle);
    expect(effective.map((id) => table.messages.at(id))).toEqual([]);
  }

  #choose(isNetworkUp: boolean): readonly [number, HostInput] {
    const random = this.#random;
    const [message] = this.#inFlight.splice(
      random.below(this.#inFlight.length + 3),
      isNetworkUp ? 1 : 0,
    );
    if (message !== undefined) return [message.to - 1, { kind: "deliver", message }];
    const slot = random.below(bound.nodes);
    const moves = this.#table.movesOf(this.#table.hosts.idOf(at(this.#hosts, slot)));
    const kind =
      random.below(30) === 0 ? "crash" : at(["persist", "persist", "change"], random.below(3));
    return [slot, moves.find(({ input }) => input.kind === kind)?.input ?? { kind: "heartbeat" }];
  }
}

test.each(sized([true], [true, false]))(
  "the search can follow nodes whose clocks tick, and drops no answer that matters (holdMessages: %s)",
  (holdMessages) => {
    const rules: HostRules = {
      voters: [1, 2, 3],
      create: (id, voters, storage) =>
        new RaftNode(id, voters, { electionTimeoutTicks: 3, holdMessages, storage }),
      gatherMax: 1,
      writesMax: Infinity,
      flaw: undefined,
      isSet: false,
      hasTimers: true,
    };
    const table = new HostTable(rules, [[1, 2, 3, 4]], bound);
    const followed = new Set<string>();
    for (let seed = 0; seed < sized(2, 40); seed++) {
      const group = new TickingGroup(table, rules, seed);
      for (let turn = 0; turn < 400; turn++) followed.add(group.step(turn < 100 || turn >= 150));
    }
    expect([...followed].toSorted().join(" ")).toBe(
      "change crash deliver heartbeat lose-quorum loss nothing persist timeout",
    );
  },
);
