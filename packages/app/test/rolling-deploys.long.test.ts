import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@quorate/node";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { sized } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const ids = [1, 2, 3];
/** How many instances are replaced. With `THOROUGH=1`, each of the three is, a hundred times. */
const replacementCount = sized(9, 9, 300);

/** The program of the guide, with a job of one second, and a line that stands for a probe of readiness. */
async function program(): Promise<string> {
  const guide = await readFile(join(root, "docs/guides/deploy.md"), "utf8");
  const code = /### Fixed members and clients[^]*?```ts\n([^]*?)```/.exec(guide)?.[1];
  expect(code).toContain('schedule("* * * * * *"');
  const probe = 'await (await defaultStore()).get("probe", { timeoutMs: 60_000 });';
  return `${code}\n${probe}\nconsole.log("ready");`;
}

test("rolling deploys miss no slot, and repeat none", async () => {
  const code = await program();
  const processes = testProcesses();
  const directory = processes.directory();
  const cluster = (await freePorts(3)).map((port) => `127.0.0.1:${port}`).join();
  const env = { QUORATE_CLUSTER: cluster, QUORATE_DATA_DIR: directory };
  const { all } = processes;
  const start = (id: number) => {
    const options = { cwd: root, env: { ...env, QUORATE_ID: String(id) } };
    return { id, child: processes.node(["--input-type=module", "--eval", code], options) };
  };
  const slots = (): number[] =>
    all
      .flatMap(({ output }) => [...output.matchAll(/^report (\d+)\n/gm)])
      .map((match) => Number(match[1]))
      .toSorted((one, other) => one - other);

  const running = ids.map(start);
  await until("all are ready", () => all.every(({ output }) => output.includes("ready\n")));
  await until("a slot runs", () => slots().length > 0);
  for (const { id, child } of running) {
    if (all.length === ids.length + replacementCount) break;
    child.signal("SIGTERM");
    await until("it ends", () => !child.isRunning);
    expect(await child.exited).toEqual({ status: 0, signal: null });
    const next = start(id);
    running.push(next);
    await until("its successor is ready", () => next.child.output.includes("ready\n"));
  }
  const endMs = Date.now();
  await until("the job goes on", () => slots().some((slot) => slot > endMs));
  const ran = slots().filter((slot) => slot <= endMs);
  const [first = 0] = ran;
  const count = Math.floor((endMs - first) / 1000) + 1;
  expect(ran).toEqual(Array.from({ length: count }, (_, place) => first + 1000 * place));
});
