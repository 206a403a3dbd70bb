import { at } from "@quorate/core";
import { test } from "vitest";
import { Machines } from "../../../scripts/machines/machines.ts";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

const script = new URL("catch-up-child.mjs", import.meta.url);

function ask(child: Subprocess, call: string): Promise<{ leader: number }> {
  child.send(call);
  return child.nextMessage(undefined, 120_000);
}

// The leader reads its disk about forty times. If each read waited for two syncs, the call would time out.
test(
  "a member of a store catches up while its leader is in one slow sync after another",
  { timeout: 600_000 },
  async ({ expect }) => {
    const processes = testProcesses();
    const machines = await Machines.create(processes, 3, 65_535);
    const cluster = Object.fromEntries(
      machines.ids.map((id) => [id, `${machines.addressOf(id)}:7000`]),
    );
    const directories = machines.ids.map(() => processes.directory());
    const start = async (id: number): Promise<Subprocess> => {
      const options = {
        id,
        cluster,
        insecure: true,
        dataDir: at(directories, id - 1),
        handOverWhenSlow: false,
      };
      const child = machines.node(id, [script, JSON.stringify(options)], { ipc: true });
      await child.nextMessage();
      return child;
    };
    const children = await Promise.all(machines.ids.map(start));
    await Promise.all(children.map((child) => ask(child, "read")));
    await at(children, 2).kill();
    const { leader } = await ask(at(children, 0), "writeMuch");
    machines.setDisk(leader, { syncMs: 2000 });
    await ask(at(children, leader - 1), "keepWriting");

    await expect(ask(await start(3), "read")).resolves.toHaveProperty("leader");
  },
);
