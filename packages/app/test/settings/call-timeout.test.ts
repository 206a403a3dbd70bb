import { retryingTimeoutMsOf } from "@quorate/runtime";
import { openStore, replicated, startReplica } from "quorate";
import { freePorts } from "quorate/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";

const callTimeoutMs = 123_000;

test.each(["a fixed member", "an instance"])("typed calls find the timeout of %s", async (kind) => {
  const stateMachine = replicated({ initial: () => ({}), commands: { touch() {} } });
  const options = {
    stateMachine,
    callTimeoutMs,
    dataDir: await temporaryDirectory(),
    onError() {},
  };
  const cluster = { 1: `127.0.0.1:${(await freePorts(1)).join()}` };
  const replica = await (kind === "an instance"
    ? startReplica({ discover: "local", ...options })
    : startReplica({ id: 1, cluster, ...options }));
  await replica.close();
  expect(retryingTimeoutMsOf(replica)).toBe(callTimeoutMs);
});

longTest.each([true, false])(
  "sessions find the timeout of a store with thread: %s",
  async (thread) => {
    const store = await openStore({ thread, callTimeoutMs, dataDir: await temporaryDirectory() });
    await store.close();
    expect(retryingTimeoutMsOf(store.replica)).toBe(callTimeoutMs);
  },
);
