import { connectStore } from "@quorate/client";
import { messageOf } from "@quorate/core";
import { replicated, startBareHost, startMember } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { openStore } from "../../app/src/open-store.ts";
import { connected, served } from "../../server/test/served-store.ts";
import { runHere } from "./run-here.ts";

const huge = "?".repeat(100_000);
/** What fits into the head of a request. */
const long = huge.slice(0, 12_000).replaceAll("?", "x");
/** A message quotes at most two values of 1000 characters each. */
const quotingLengthMax = 2500;
/** A message that includes a path, or the words of a library, is limited as a whole. */
const messageLengthMax = 8100;

const idle = (): void => {};
/** For input that the types would refuse. */
const wrong = (value: unknown): never => value as never;

async function refusalOf(call: () => unknown): Promise<string> {
  try {
    await call();
  } catch (error) {
    return messageOf(error);
  }
  throw new Error(`${String(call)} has not failed`);
}

async function expectShort(calls: readonly (() => unknown)[], lengthMax: number): Promise<void> {
  for (const call of calls) {
    expect.soft((await refusalOf(call)).length, String(call)).toBeLessThan(lengthMax);
  }
}

test.each(["member", "client"])("the calls of a %s quote little of huge input", async (kind) => {
  const store =
    kind === "member"
      ? await openStore({ inMemory: true })
      : await connected([(await served()).url]);
  onTestFinished(() => store.close());
  const calls = [
    () => store.get(huge),
    () => store.get("a", wrong({ [huge]: 1 })),
    () => store.get("a", wrong({ consistency: huge })),
    () => store.get("a", wrong({ timeoutMs: huge })),
    () => store.put("a", 1, wrong({ lease: huge })),
    () => store.put("a", 1, wrong({ ttlMs: [huge] })),
    () => store.put("a", { [huge]: new Map([[1, 2]]) }),
    () => store.transaction(wrong({ [huge]: [] })),
    () => store.lock(huge),
    () => store.withLock("a", wrong(huge)),
    () => store.lead(huge, idle),
    () => store.join(huge),
    () => store.locks({ cursor: huge }),
    () => store.runJob(huge),
    () => store.schedule(huge, "a", idle),
    () => store.schedule(huge.slice(0, 4000), "a", idle),
    () => store.schedule("@daily", huge, idle),
    () => store.schedule("@daily", "a", idle, { timezone: huge }),
    () => store.schedule("@daily", "a", idle, wrong({ overlap: huge })),
  ];
  await expectShort(calls, quotingLengthMax);
});

test("the functions that open and start quote little of huge options", async () => {
  const stateMachine = wrong({ apply: idle });
  const calls = [
    () => connectStore({ endpoints: [huge] }),
    () => connectStore(wrong({ endpoints: ["http://127.0.0.1:1"], [huge]: 1 })),
    () => openStore(wrong({ inMemory: huge })),
    () => startMember({ id: 1, cluster: { 1: huge }, dataDir: huge, stateMachine }),
    () => startMember({ id: wrong(huge), cluster: { [huge]: "" }, dataDir: huge, stateMachine }),
    () => startBareHost(wrong({ id: huge, cluster: { 1: huge }, dataDir: huge })),
    () => replicated(wrong({ initial: {}, commands: { [huge]: 1 } })),
  ];
  await expectShort(calls, quotingLengthMax);
  await expectShort([() => openStore({ dataDir: huge })], messageLengthMax);
});

test("a cron expression may have 4096 characters, and no more", async () => {
  await using store = await openStore({ inMemory: true });
  const cron = `${"0,".repeat(2043)}30 3 * * *`;
  await store.schedule(cron, "a", idle).stop();
  expect(() => store.schedule(`0${cron}`, "a", idle)).toThrow(
    "at most 4096 characters, and this one has 4097",
  );
});

test("the routes quote little of huge input", async () => {
  const { ask } = await served();
  const requests: Parameters<typeof ask>[] = [
    [`GET /${long}`],
    [`GET /v1/${long}`],
    [`GET /v1/kv/a?${long}=1`],
    [`GET /v1/kv/a?consistency=${long}`],
    [`GET /v1/kv?limit=${long}`],
    [`GET /v1/leases/${long}`],
    [`GET /v1/coordination/locks?cursor=${long}`],
    [`GET /v1/coordination/jobs?prefix=a&limit=${long}`],
    ["GET /v1/kv/a", undefined, { host: long }],
    ["GET /v1/kv/a", undefined, { "x-quorate-timeout-ms": long }],
    ["GET /v1/watch", undefined, { "last-event-id": long }],
    ["PUT /v1/kv/a", "1", { "if-match": long }],
    ["PUT /v1/kv/a", "1", { "x-quorate-session": long }],
    ["PUT /v1/kv/a", "1", { "content-encoding": long }],
    ["PUT /v1/history", "{}", { "content-type": long }],
    ["PUT /v1/history", JSON.stringify({ countMax: 5, bytesMax: 9000, [long]: 1 })],
    ["POST /v1/transaction", JSON.stringify({ [huge]: 1 })],
    ["POST /v1/batch", JSON.stringify({ requests: [{ method: "GET", target: huge }] })],
  ];
  for (const request of requests) {
    const { text } = await ask(...request);
    const what = JSON.stringify(request).replaceAll(long, "…").replaceAll(huge, "…");
    expect.soft(text, what).toContain('"code"');
    expect.soft(text.length, what).toBeLessThan(quotingLengthMax);
  }
});

longTest("the command quotes little of huge arguments", async () => {
  const endpoints = ["--endpoints", (await served()).url];
  const commandLines = [
    [huge],
    ["get", `--${huge}`],
    ["get", huge, ...endpoints],
    ["get", "a", "--endpoints", huge],
    ["get", "a", "--timeout-ms", huge],
    ["jobs", huge, "a", ...endpoints],
    ["jobs", "run", huge, ...endpoints],
    ["member", "remove", huge, ...endpoints],
    ["serve", "--cluster", huge],
    ["etcd", `--${huge}`],
    ["log", "verify", huge],
    ["check", huge],
    ["replay", huge],
  ];
  for (const commandLine of commandLines) {
    const { exit, stdout, stderr } = await runHere(commandLine);
    const what = commandLine.join(" ").replaceAll(huge, "…");
    expect.soft(exit.status, what).not.toBe(0);
    expect.soft((stdout + stderr).length, what).toBeLessThan(messageLengthMax);
  }
});
