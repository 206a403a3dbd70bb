import { RaftError } from "@quorate/core";
import type { ToldEvent } from "@quorate/runtime";
import { expect, test } from "vitest";
import { createLog } from "./log.ts";
import { replicaLogger } from "./replica.ts";

const error = new RaftError("busy", "busy");
const confState = {
  voters: [1, 2],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};
const events: readonly ToldEvent[] = [
  { kind: "leader-changed", term: 2, leader: 1 },
  { kind: "leader-changed", term: 2, leader: 0 },
  { kind: "role-changed", term: 2, role: "candidate" },
  {
    kind: "role-changed",
    term: 2,
    role: "follower",
    reason: "transferred",
    handover: { from: 7, to: 2, term: 1, reason: "slow" },
  },
  { kind: "role-changed", term: 2, role: "leader" },
  { kind: "peer-connected", peer: 2 },
  { kind: "peer-disconnected", peer: 2, reason: "reset" },
  { kind: "message-refused", peer: 2, error },
  { kind: "members-changed", index: 7, confState },
  { kind: "snapshot-taken", index: 7, bytes: 9, ms: 1 },
  { kind: "snapshot-failed", error },
  { kind: "snapshot-sent", peer: 2, index: 7, ms: 1 },
  { kind: "snapshot-given-up", peer: 2, error },
  { kind: "snapshot-received", peer: 2, index: 7, bytes: 9, ms: 1 },
  { kind: "snapshot-restored", index: 7, ms: 1 },
  { kind: "disk-full" },
  { kind: "disk-recovered" },
  { kind: "diverged", index: 7, term: 2, digests: [{ id: 1, digest: "00" }], wrong: [1] },
  { kind: "removed", by: 2 },
  { kind: "failed", error },
];

/** People match on the events and the fields, so those that were released never change. */
const promised: readonly (readonly [
  event: string,
  message: string,
  levels: string,
  fields: string,
])[] = [
  ["leader-changed", "node 1 leads", "info", "leader term"],
  ["leader-changed", "no leader", "warn", "term"],
  ["role-changed", "election started", "info", "term"],
  ["role-changed", "no longer the leader", "info warn", "term reason handover to"],
  ["role-changed", "became leader", "debug", "role term"],
  ["peer-connected", "peer connected", "info", "peer"],
  ["peer-disconnected", "peer disconnected", "info", "peer reason"],
  ["message-refused", "message refused", "warn debug", "peer reason"],
  ["members-changed", "members changed", "info", "index voters votersOutgoing learners"],
  ["snapshot-taken", "snapshot taken", "info", "index bytes ms"],
  ["snapshot-failed", "snapshot failed", "error", "reason"],
  ["snapshot-sent", "snapshot sent", "info", "peer index ms"],
  ["snapshot-given-up", "snapshot abandoned", "warn", "peer reason"],
  ["snapshot-received", "snapshot received", "info", "peer index bytes ms"],
  ["snapshot-restored", "snapshot restored", "info", "index ms"],
  ["disk-full", "the disk is full: writes are refused until there is room", "error", ""],
  ["disk-recovered", "the disk has room again", "info", ""],
  ["diverged", "the states of the nodes differ", "error", "index term digests wrong"],
  ["removed", "the group has removed this node", "fatal", "by"],
  ["failed", "the replica failed", "fatal", "err"],
];

test("every event is logged with its promised message, level and fields", () => {
  const listed = promised.map(([kind, message, levels, fields]) => ({
    kind,
    message,
    levels: levels.split(" "),
    fields: fields.match(/\w+/g) ?? [],
  }));
  expect(listed).toHaveLength(events.length);
  for (const event of events) {
    const lines: string[] = [];
    const log = createLog(
      7,
      { format: "json", level: "debug" },
      { write: (line) => lines.push(line) },
    );
    replicaLogger(log)(event);
    const [line = "{}"] = lines;
    const told = JSON.parse(line) as Record<string, unknown>;
    const { level: at, message, time, node, event: kind, ...fields } = told;
    expect([kind, node, typeof time]).toEqual([event.kind, 7, "string"]);
    const entry = listed.find((each) => each.kind === kind && each.message === message);
    expect(entry, `${event.kind}: ${line}`).toBeDefined();
    expect(entry?.levels).toContain(at);
    expect(entry?.fields).toEqual(Object.keys(fields));
  }
});
