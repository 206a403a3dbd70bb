// table.test.ts tries all functions from source. These tests try some in a process that has only the bundle.
import { freePorts } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";

async function resultOf(context: TestContext, scene: string, env = {}): Promise<unknown> {
  const processes = testProcesses(context);
  const address = `127.0.0.1:${(await freePorts(1)).join()}`;
  const app = processes.node([new URL("application-child.mjs", import.meta.url), scene, address], {
    cwd: processes.directory(),
    inherits: (name) => !name.startsWith("QUORATE_"),
    env,
  });
  return JSON.parse(await app.printed(/^result: (.*)\n/m, 120_000));
}

describe.concurrent.for(["1", "0"])("with QUORATE_THREAD=%s", (QUORATE_THREAD) => {
  const env = { QUORATE_DISCOVER: "local", QUORATE_THREAD };

  test("a job and a listener see the context of no request", async (context) => {
    context
      .expect(await resultOf(context, "storeContexts", env))
      .toEqual({ job: ["ann"], listener: ["bob"] });
  });

  test("withLock and lead reject with an intact subclass of RaftError", async (context) => {
    context.expect(await resultOf(context, "ownErrors", env)).toEqual(["tea", "tea"]);
  });

  test("a store opens although the first call of discover hangs", async (context) => {
    context.expect(await resultOf(context, "hangingDiscover", { QUORATE_THREAD })).toBe(1);
  });
});

test("a state machine and a replica's listener see the context of no request", async (context) => {
  context
    .expect(await resultOf(context, "replicaContexts"))
    .toEqual({ apply: ["ann"], listener: ["bob"] });
});
