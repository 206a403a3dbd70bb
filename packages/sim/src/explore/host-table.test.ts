// @module-tag long
import { expect, test } from "vitest";
import {
  at,
  emptyStorage,
  fingerprintMessage,
  type Message,
  type NodeId,
  RaftNode,
  SeededRandom,
} from "@quorate/core";
import { sized } from "../../../../scripts/suite/effort.ts";
import { renamings } from "./catalogue.ts";
import { modelOptions } from "./explore.ts";
import { type HostState, hostText, newHost } from "./host-state.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";
import { HostTable } from "./host-table.ts";

const voters: readonly NodeId[] = [1, 2, 3];
const names = renamings(3);

function rules(gatherMax: number, isSet: boolean): HostRules {
  return {
    voters,
    create: (id, all, storage) => new RaftNode(id, all, { ...modelOptions, storage }),
    gatherMax,
    writesMax: Infinity,
    flaw: undefined,
    isSet,
    hasTimers: false,
  };
}

const same = (id: NodeId): NodeId => id;

/** Chooses the next step of a random group: a host, and something that it can do. */
function choose(
  hostTable: HostTable,
  ids: readonly number[],
  sent: readonly Message[],
  random: SeededRandom,
): { slot: number; input: HostInput } {
  const message = sent[random.below(2 * sent.length + 1)];
  if (message !== undefined) return { slot: message.to - 1, input: { kind: "deliver", message } };
  const slot = random.below(3);
  const moves = hostTable.movesOf(at(ids, slot));
  const { input } = at(moves, random.below(moves.length));
  // Rarely, or nothing would ever be completed.
  if (input.kind === "crash" && random.below(4) > 0) return choose(hostTable, ids, sent, random);
  return { slot, input };
}

test.each([
  [1, true],
  [1, false],
  [3, true],
])("what is looked up is what the nodes do (gatherMax %i, set %s)", (gatherMax, isSet) => {
  const own = rules(gatherMax, isSet);
  const bound = { nodes: 3, terms: 4, entries: 9, crashes: 9, duplicates: 9, heartbeats: 9 };
  const hostTable = new HostTable(own, names, bound);
  const seedCount = sized(2, 30);
  for (let seed = 0; seed < seedCount; seed++) {
    const random = new SeededRandom(seed);
    // The same run three times: by lookup, with nodes that run independently, and with renamed nodes.
    const ids = [...hostTable.first()];
    const hosts = voters.map((id) => newHost(id, voters, own.create));
    const nameOf = (id: NodeId): NodeId => at(at(names, seed % 6), id - 1);
    const others = voters.map((id) => newHost(id, voters, own.create));
    const sent: Message[] = [];
    const numbers = new Set<number>();
    for (let turn = 0; turn < 120; turn++) {
      const { slot, input } = choose(hostTable, ids, sent, random);
      const transition = hostTable.take(at(ids, slot), input, numbers);
      if (transition === undefined) throw new Error("the step is possible");
      ids[slot] = transition.host;

      const outcome = stepHost(at(hosts, slot), input, own);
      hosts[slot] = outcome.host;
      expect(hostText(hostTable.hosts.at(transition.host), same)).toBe(
        hostText(outcome.host, same),
      );
      expect(new Set(transition.sent.map((id) => hostTable.messages.at(id)).map(text))).toEqual(
        new Set(outcome.sent.map(text)),
      );

      // What a node accumulates is in the order of its peers, so some equal groups appear to be different.
      if (gatherMax === 1) {
        const place = nameOf(slot + 1) - 1;
        const other = stepHost(at(others, place), renamed(input, nameOf), own);
        others[place] = other.host;
        expect(hostText(outcome.host, nameOf)).toBe(hostText(other.host, same));
      }

      sent.push(...outcome.sent);
      for (const message of outcome.sent) numbers.add(hostTable.messages.idOf(message));
    }
  }
  // The runs diverged, and met again.
  expect(hostTable.hosts.count).toBeGreaterThan(sized(20, 200));
  expect(hostTable.hosts.count).toBeLessThan(seedCount * 120);
});

function text(message: Message): string {
  return fingerprintMessage(message);
}

function renamed(input: HostInput, nameOf: (id: NodeId) => NodeId): HostInput {
  if (input.kind !== "deliver") return input;
  const { message } = input;
  return {
    kind: "deliver",
    message: { ...message, from: nameOf(message.from), to: nameOf(message.to) },
  };
}

test("hostText tells every part of a host", () => {
  const host = newHost(1, voters, (id, all) => new RaftNode(id, all, { storage: emptyStorage }));
  const write = { number: 1, hardState: undefined, entries: [], mustSync: false, promises: [] };
  const hardState = { term: 1, vote: 0, commitIndex: 0 };
  const entry = { term: 1, index: 1, kind: "no-op", data: new Uint8Array(0) } as const;
  const promise: Message = { kind: "heartbeat-response", from: 1, to: 2, term: 1, readRound: 0 };
  const different: readonly Partial<HostState>[] = [
    {},
    { disk: { ...host.disk, hardState } },
    { disk: { ...host.disk, entries: [entry] } },
    { disk: { ...host.disk, entries: [{ ...entry, term: 2 }] } },
    { writes: [write] },
    { writes: [{ ...write, hardState }] },
    { writes: [{ ...write, entries: [entry] }] },
    { writes: [{ ...write, mustSync: true }] },
    { writes: [{ ...write, promises: [promise] }] },
    { writes: [write, write] },
    { writes: [write], reportedCount: 1 },
    { promised: { term: 1, vote: 0 } },
    { promised: { term: 1, vote: 2 } },
    { gatheredCount: 1 },
  ];
  const texts = different.map((part) => hostText({ ...host, ...part }, same));
  expect(new Set(texts).size).toBe(different.length);
  // The number of a write does not matter.
  expect(hostText({ ...host, writes: [{ ...write, number: 7 }] }, same)).toBe(texts[4]);
});
