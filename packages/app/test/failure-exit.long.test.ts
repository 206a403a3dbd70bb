// A store fails for good. Its process must end, unless the program handles the failure.
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";

const program = fileURLToPath(new URL("failing-child.mjs", import.meta.url));
const agent = new URL("thread-faults.mjs", import.meta.url).href;
const local = { QUORATE_DISCOVER: "local" };
const threadless = { ...local, QUORATE_THREAD: "0" };
const notice = /quorate: stopped: this process exits with status 1.*its store has failed for good/;

type Case = [words: string, variables: Record<string, string>];

async function failed(context: TestContext, [words, variables]: Case): Promise<Subprocess> {
  needs("Linux");
  const processes = testProcesses(context);
  const ADDRESS = `127.0.0.1:${(await freePorts(1))[0]}`;
  const child = processes.node([program, ...words.split(" ")], {
    cwd: processes.directory(),
    inherits: (name) => !name.startsWith("QUORATE_"),
    env: {
      ADDRESS,
      ...variables,
      ...(words.includes("measured") && { QUORATE_HTTP: ADDRESS }),
      ...(words.includes("thread") && { NODE_OPTIONS: `--import ${agent}` }),
    },
  });
  await child.exited;
  context.expect(child.stdout).toMatch(/^failed$/m);
  return child;
}

describe.concurrent("a process whose store has failed", { timeout: 360_000 }, () => {
  test.for<Case>([
    ["default", local],
    ["default", threadless],
    ["default thread", local],
    ["default logs measured listened", local],
    ["job", local],
    ["job", threadless],
    ["instance", {}],
    ["fixed", {}],
    ["lone listens", { QUORATE_EXITS_AT_FAILURE: "1" }],
  ])("exits with status 1: %s, %o", async (given, context) => {
    const child = await failed(context, given);
    context.expect(await child.exited).toEqual({ status: 1, signal: null });
    context.expect(child.stderr).toMatch(notice);
    context.expect(child.stdout).not.toContain("outlived");
  });

  test.for<Case>([
    ["default closes", local],
    ["default closesReplica", threadless],
    ["default listens", local],
    ["default listensLate", local],
    ["instance reopens", {}],
    ["default listens", threadless],
    ["default thread listens", local],
    ["default", { ...local, QUORATE_EXITS_AT_FAILURE: "0" }],
    ["lone", {}],
  ])("goes on: %s, %o", async (given, context) => {
    const child = await failed(context, given);
    context.expect(await child.exited).toEqual({ status: 0, signal: null });
    context.expect(child.stderr).not.toMatch(notice);
    context.expect(child.stdout).toContain("outlived");
  });
});
