// What real processes print when they found a group, and when they start again.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { describe, test, type TestContext } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { allReady, type App, newMachine } from "./instances.ts";

const command = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));
const local = { QUORATE_DISCOVER: "local" };
const founded = "this instance has founded the group \\w+";

/** Stops all `apps` at once, and returns their lines on standard error. */
async function printedBy(apps: readonly App[]): Promise<string[]> {
  await Promise.all(apps.map((app) => app.process.kill()));
  return apps.flatMap((app) => app.process.stderr.split("\n").filter((line) => line !== ""));
}

function warningsOf(apps: readonly App[]): string[] {
  return apps.flatMap((app) => app.process.stdout.match(/^warned log_lost.*/gm) ?? []);
}

/** Runs the command at the end of `line` in a shell, as a user would, and returns its output. */
async function follow(context: TestContext, line: string, cwd: string): Promise<string> {
  needs("a POSIX shell");
  const [, words] = line.split("run: npx --no-install quorate ");
  const shell = testProcesses(context).start(
    "sh",
    ["-c", `"$0" "$1" ${words}`, process.execPath, command],
    {
      cwd,
      inherits: (name) => !name.startsWith("QUORATE_"),
    },
  );
  await shell.exited;
  return shell.output;
}

/** Starts instances as a platform does, each with a new directory. */
async function deploy(
  context: TestContext,
  count: number,
  variables: Readonly<Record<string, string>>,
  ...words: string[]
): Promise<App[]> {
  const { start, directory } = await newMachine(context);
  const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const group = {
    QUORATE_DISCOVER: addresses.join(),
    QUORATE_EXPECT: `${count}`,
    QUORATE_INSECURE: "1",
    ...variables,
  };
  return allReady(
    addresses.map((QUORATE_LISTEN, index) => {
      const QUORATE_DATA_DIR = join(directory, `the app's data ${index}`);
      return start({ ...group, QUORATE_LISTEN, QUORATE_DATA_DIR }, ...words);
    }),
  );
}

/** On a busy machine, instances may also say that they wait for one another. */
function foundingsIn(lines: readonly string[]): string[] {
  return lines.filter((line) => /founded the group|log_lost/.test(line));
}

describe.concurrent("a first start", { timeout: 120_000 }, () => {
  test.for(sampled(["1", "0"], 1))(
    "of a local group prints one friendly line, and a restart none, with QUORATE_THREAD=%s",
    async (QUORATE_THREAD, context) => {
      const { start, directory } = await newMachine(context);
      const first = await start({ ...local, QUORATE_THREAD }).ready();
      const line = await first.says(/^(quorate: .*)\n/m);
      context
        .expect(line)
        .toMatch(
          new RegExp(
            `^quorate: ${founded} with an empty store\\. Its data is in \\S+quorate-data\\. To look at ` +
              "the group, run: npx --no-install quorate status$",
          ),
        );
      context.expect(await follow(context, line, directory)).toMatch(/leader/);
      context.expect(await printedBy([first])).toEqual([line]);
      context.expect(await printedBy([await start(local).ready()])).toEqual([]);
    },
  );

  test("of a local group still reaches onError, and then prints nothing", async (context) => {
    const app = await (await newMachine(context)).start(local, "warnings").ready();
    context.expect(await printedBy([app])).toEqual([]);
    context.expect(warningsOf([app])).toHaveLength(1);
  });

  test("with an empty backup target prints one friendly line for the group", async (context) => {
    const QUORATE_BACKUP = testProcesses(context).directory();
    const apps = await deploy(context, 3, { QUORATE_BACKUP });
    const line = await Promise.any(apps.map((app) => app.says(/^(.*founded the group.*)\n/m)));
    context.expect(line).toMatch(new RegExp(`^quorate: ${founded} with an empty store\\. Its`));
    context.expect(line).toContain(`its backups go to ${QUORATE_BACKUP}.`);
    context.expect(await follow(context, line, QUORATE_BACKUP)).toMatch(/leader/);
    context.expect(foundingsIn(await printedBy(apps))).toEqual([line]);
  });

  test("with an empty backup target still reaches onError, and a restore is a warning", async (context) => {
    const QUORATE_BACKUP = testProcesses(context).directory();
    const first = await deploy(context, 1, { QUORATE_BACKUP }, "warnings");
    await first[0]?.ask("put key");
    await first[0]?.process.stop("SIGTERM");
    context.expect([await printedBy(first), warningsOf(first).length]).toEqual([[], 1]);
    context.expect(first[0]?.process.stdout).toMatch(/^founded /m);
    const variables = { QUORATE_BACKUP };
    context
      .expect(foundingsIn(await printedBy(await deploy(context, 1, variables))))
      .toEqual([context.expect.stringMatching(/^quorate: log_lost: .* from a backup that is /)]);
  });

  test("without a backup target is a calm warning from every founder", async (context) => {
    const lines = foundingsIn(await printedBy(await deploy(context, 3, {})));
    const calm = /^quorate: log_lost: .* first deploy, all is well\. .* Set QUORATE_BACKUP/;
    context
      .expect(lines)
      .toEqual(Array.from({ length: 3 }, () => context.expect.stringMatching(calm)));
    context
      .expect(lines[0])
      .toMatch(
        /\. See quorate\/docs\/guides\/troubleshooting\.md#the-data-is-gone-after-a-restart$/,
      );
  });

  test("that waits for others leads to its section, also from the store's thread", async (context) => {
    const QUORATE_DISCOVER = `127.0.0.1:${(await freePorts(1)).join()}`;
    const app = (await newMachine(context)).start({ QUORATE_DISCOVER, QUORATE_INSECURE: "1" });
    const anchor = await app.says(/^quorate: unavailable: .*troubleshooting\.md#(.*)\n/m);
    context.expect(anchor).toBe("an-instance-never-becomes-ready");
  });

  test("without a backup target reaches the onError of every founder", async (context) => {
    const apps = await deploy(context, 3, {}, "warnings");
    context.expect(await printedBy(apps)).toEqual([]);
    context.expect(apps.map((app) => warningsOf([app]).length > 0)).toEqual([true, true, true]);
  });
});
