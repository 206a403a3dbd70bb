// Fixed members, witnesses and hosts with a secret, over real sockets.
import { join } from "node:path";
import { processWide } from "@quorate/core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { newSecret, type RefusedConnection, startBareHost, startMember } from "../src/index.ts";
import { Authority } from "./certificates.ts";
import { temporaryDirectory } from "./processes.ts";
import { smallBuffers } from "./small-buffers.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";
import { untilTestEnds } from "./witnessed.ts";

const [secret, other] = [newSecret(), newSecret()];
const stateMachine = {
  apply: (entries: readonly unknown[]) => entries.map(() => new Uint8Array(0)),
  query: () => 0,
};

/** Lists three members, and starts as many as there are `settings`. */
async function startGroup<Node extends { close(): Promise<void> }>(
  start: (options: never) => Promise<Node>,
  ...settings: readonly object[]
) {
  const [directory, addresses] = [await temporaryDirectory(), await freeAddresses(3)];
  const cluster = new Map(addresses.map((address, place) => [place + 1, address]));
  const refusals = settings.map((): RefusedConnection[] => []);
  const nodes: Node[] = [];
  for (const [place, own] of settings.entries()) {
    const onRefused = (refusal: RefusedConnection): unknown => refusals[place]?.push(refusal);
    const options = { id: place + 1, cluster, dataDir: join(directory, `${place}`), tickMs: 20 };
    nodes.push(
      await untilTestEnds(start({ ...options, onRefused, onError() {}, ...own } as never)),
    );
  }
  return { nodes, refusals };
}

function startOne(options: object) {
  const own = "witness" in options ? {} : { stateMachine };
  return startMember({ ...smallBuffers, ...own, ...options } as never);
}

/** Collects the warnings about settings. */
function watchWarnings(): () => string {
  processWide("unknownVariables", () => new Set()).clear();
  const print = vi.spyOn(console, "error").mockImplementation(() => {});
  onTestFinished(() => print.mockRestore());
  return () => print.mock.calls.join();
}

describe.for([
  ["a member", startOne, {}],
  ["a witness", startOne, { witness: true }],
  ["a host", startBareHost, {}],
] as const)("%s with a secret", ([, start, own]) => {
  test.for([
    ["none", {}, /does not use TLS/],
    ["another", { secret: other }, /has another secret/],
    ["the same, but also insecure", { secret, insecure: true }, /does not use TLS/],
  ] as const)("and a peer with %s refuse each other", async ([, theirs, reason]) => {
    watchWarnings();
    const { refusals } = await startGroup<{ close(): Promise<void> }>(
      start,
      { secret, ...own },
      theirs,
    );
    await until("each port has turned the other node away", () =>
      refusals.every((list) => list.some(({ direction }) => direction === "outgoing")),
    );
    await until("the reason is named", () =>
      refusals.flat().some(({ error }) => reason.test(error.message)),
    );
    expect(new Set(refusals.flat().map(({ error }) => error.code))).toEqual(
      new Set(["unauthenticated"]),
    );
  });
});

test("members and a witness work together in the midst of a change of their secret", async () => {
  const { nodes, refusals } = await startGroup(
    startOne,
    { secret: [secret, other] },
    { secret: `${other},${secret}` },
    { secret: [other, secret], witness: true },
  );
  await until("all are connected", () => nodes.every((one) => one.status().connected.length === 2));
  await nodes[0]?.read(undefined, { timeoutMs: 60_000 });
  expect(refusals.flat()).toEqual([]);
});

longTest("hosts with the same secret serve a group", async () => {
  const { nodes, refusals } = await startGroup(startBareHost, { secret }, { secret }, { secret });
  const options = { stateMachine: () => stateMachine, create: true, timeoutMs: 60_000 };
  await Promise.all(nodes.map((host) => host.replica("shared", options)));
  expect(refusals.flat()).toEqual([]);
});

test.for(["insecure", "certificates"] as const)(
  "with %s, a member does not even read its secret, warns, and talks to peers that have none",
  async (name) => {
    const warnings = watchWarnings();
    const authority = await Authority.create();
    const tls = { ca: authority.ca, ...(await authority.issue("any")), verifyNode: false };
    const shared = name === "insecure" ? { insecure: true } : { tls };
    const { nodes } = await startGroup(
      startOne,
      { secret: { file: "missing" }, ...shared },
      shared,
    );
    await until("they are connected", () =>
      nodes.every((one) => one.status().connected.length === 1),
    );
    expect(warnings()).toMatch(new RegExp(`ignores its secret in favour of [a-z ]*${name}`));
  },
);
