// Real processes in namespaces of their own, as in a container. These need Linux, but no rights.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts, newSecret } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { App } from "./instances.ts";

const application = fileURLToPath(new URL("instance-child.mjs", import.meta.url));
const node = `"${process.execPath}" "${application}"`;

/** Runs `words` after the options of `unshare`, in a directory whose script `start` is `script`. */
async function contained(
  context: TestContext,
  words: readonly string[],
  { script = "", ...variables }: Readonly<Record<string, string>>,
): Promise<App> {
  needs("user namespaces");
  const processes = testProcesses(context);
  const cwd = processes.directory();
  await writeFile(join(cwd, "package.json"), JSON.stringify({ scripts: { start: script } }));
  const env = {
    QUORATE_SECRET: newSecret(),
    QUORATE_EXPECT: "1",
    npm_config_update_notifier: "false",
    ...variables,
  };
  const inherits = (name: string): boolean => !/^(QUORATE|npm)_/.test(name);
  const options = { cwd, env, inherits, input: "open" } as const;
  return new App(processes.start("unshare", ["--user", "--map-root-user", ...words], options));
}

describe.concurrent("the first process of a container", { timeout: 360_000 }, () => {
  const first = ["--pid", "--fork", "--mount-proc", "--kill-child"];

  // With a command after it, no shell replaces itself by node.
  test.for([
    ["a shell", ["sh", "-c", `${node}; true`], "", 1],
    ["npm with a shell", ["npm", "start"], `${node}; true`, 1],
    ["a shell with exec", ["sh", "-c", `exec ${node}`], "", 0],
    ["a shell with a trap", ["sh", "-c", `trap : TERM; ${node}; true`], "", 0],
    ["npm with exec", ["npm", "start"], `exec ${node}`, 0],
  ] as const)(
    "is warned of if it loses the signal: %s",
    async ([, words, script, count], context) => {
      const QUORATE_DISCOVER = `127.0.0.1:${(await freePorts(1)).join()}`;
      const app = await contained(context, [...first, ...words], { script, QUORATE_DISCOVER });
      await app.ready();
      await app.says(/has founded the group/);
      const warnings = app.process.output.match(/SIGTERM will not let this instance leave/g) ?? [];
      context.expect(warnings).toHaveLength(count);
    },
  );
});

describe.concurrent("a container whose network comes up late", { timeout: 360_000 }, () => {
  // Its network has only the loopback, and leads nowhere.
  const isolated = ["--net", "sh", "-c", `ip link set lo up && exec ${node}`];
  const own = "192.0.2.1";

  async function bringUp(context: TestContext, { process: { pid } }: App): Promise<void> {
    const within = [`--target=${pid}`, "--user", "--net", "--preserve-credentials"];
    const words = [...within, "ip", "address", "add", `${own}/32`, "dev", "lo"];
    context.expect((await testProcesses(context).start("nsenter", words).exited).status).toBe(0);
  }

  test("waits for an address, and announces that", async (context) => {
    const app = await contained(context, isolated, { QUORATE_DISCOVER: `${own}:7001` });
    await app.says(/this machine has no address yet at which 192.0.2.1:7001 could reach it/);
    await bringUp(context, app);
    await app.ready();
    context.expect(await app.ask("addresses")).toBe(`${own}:7001`);
  });

  test("waits for the address at which it is to listen, but not for ever", async (context) => {
    const variables = { QUORATE_DISCOVER: `${own}:7001`, QUORATE_LISTEN: `${own}:7001` };
    const startedAt = performance.now();
    const never = await contained(context, isolated, variables);
    await never.says(/this machine has no such address/);
    context.expect(performance.now() - startedAt).toBeGreaterThan(10_000);
    context.expect(never.process.output).not.toContain("MaxListeners");
  });
});
