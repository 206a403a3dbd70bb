import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@quorate/node";
import type { TestContext } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { App } from "../instances.ts";

const program = new URL("database-child.mjs", import.meta.url);

/** Starts `size` replicas, which have applied a command, and of which the first leads. */
export async function newGroup(context: TestContext, size: number, options: object = {}) {
  const processes = testProcesses(context);
  const cwd = processes.directory();
  const start = (id: number, own: object): Promise<App> => {
    const given = JSON.stringify({ id, dataDir: `node-${id}`, ...options, ...own });
    return new App(processes.node([program, given], { cwd, input: "open" })).ready();
  };
  const ports = await freePorts(size);
  const cluster = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const all = await Promise.all(ports.map((_, at) => start(at + 1, { cluster })));
  const [leader] = all as [App];
  await leader.takeOver();
  await leader.answers("write", "applied");

  /** Compacts the log of a group of one, and starts a second node with `fault`. */
  const newcomer = async (fault: string) => {
    // The log keeps a tail of 10,000 entries.
    for (let round = 0; round < 11; round++) await leader.ask("many 1000");
    await leader.ask("snapshot");
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const joiner = await start(2, { cluster: { 2: address }, join: true });
    await joiner.ask(`fault ${fault}`);
    return { joiner, address, endRestore: () => writeFileSync(join(cwd, "gate"), "") };
  };
  return { cwd, all, leader, newcomer };
}
