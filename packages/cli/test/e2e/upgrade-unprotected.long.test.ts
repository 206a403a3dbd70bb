// Up to 0.9.0, fixed members and hosts open unprotected ports without being told to, and ignore a secret.
import { pathToFileURL } from "node:url";
import { at } from "@quorate/core";
import { newSecret } from "@quorate/node";
import { expect, test } from "vitest";
import { Machines } from "../../../../scripts/machines/machines.ts";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { programsOfSecondTier, programsWith } from "../releases.ts";
import { unpack } from "../upgrading-group.ts";

const script = new URL("writing-member.mjs", import.meta.url);
const ids = [1, 2, 3];
const waitMsMax = 120_000;

/** The newest release that does so. Only the second tier has emulated machines. */
const newest = programsWith("startHost", "ignores its secret in favour of").slice(-1);
const onMachines = programsOfSecondTier("startHost").length > 0 ? newest : [];

const cases = [
  ...newest.map((program) => ["store", "loopback", "a", ...program] as const),
  ...onMachines.flatMap((program) => [
    ["store", "machines", "no", ...program] as const,
    ["store", "machines", "a", ...program] as const,
    ["host", "machines", "no", ...program] as const,
    ["host", "machines", "a", ...program] as const,
  ]),
];

test.for(cases)(
  "a %s on %s with %s secret is upgraded from %s node by node with insecure, and then protected",
  async ([kind, place, article, , packed]) => {
    const processes = testProcesses();
    const machines = place === "machines" ? await Machines.create(processes, 3) : undefined;
    const addresses = machines
      ? ids.map((id) => `${machines.addressOf(id)}:7001`)
      : await freeAddresses(3);
    const cluster = Object.fromEntries(ids.map((id) => [id, at(addresses, id - 1)]));
    const directories = ids.map(() => processes.directory());
    const running = new Map<number, Subprocess>();
    const acknowledged: string[] = [];
    const restart = async (id: number, settings: object): Promise<Subprocess> => {
      await running.get(id)?.kill();
      const own = { kind, id, cluster, dataDir: at(directories, id - 1), library: "quorate" };
      const args = [script, JSON.stringify({ ...own, ...settings })];
      const child = machines?.node(id, args, { ipc: true }) ?? processes.node(args, { ipc: true });
      child.onMessage((told: { acknowledged?: string }) => {
        if (told.acknowledged !== undefined) acknowledged.push(told.acknowledged);
      });
      running.set(id, child);
      return child;
    };
    const untilAllWrite = (): Promise<void> => {
      const before = acknowledged.length;
      const writes = ({ pid }: Subprocess): boolean =>
        acknowledged.slice(before).filter((key) => key.startsWith(`${pid}-`)).length >= 10;
      return until("all members write", () => [...running.values()].every(writes));
    };

    const given = article === "a" ? { secret: newSecret() } : {};
    const library = pathToFileURL(await unpack(packed)).href;
    for (const id of ids) await restart(id, { ...given, library });
    await untilAllWrite();

    // A member that is upgraded without the step stays out of its group, and names the step.
    const hasty = await restart(1, given);
    const hint =
      /insecure: true to upgrade node by node|upgrade them node by node, turn on insecure/;
    await until("it names the step", () => hint.test(hasty.output));

    for (const id of ids) {
      await restart(id, { ...given, insecure: true });
      await untilAllWrite();
    }

    await Promise.all([...running.values()].map((child) => child.kill()));
    const secret = newSecret();
    for (const id of ids) await restart(id, { secret });
    await untilAllWrite();
    const reader = at([...running.values()], 0);
    reader.send([...acknowledged]);
    expect(await reader.nextMessage((told: object) => "missing" in told, waitMsMax)).toEqual({
      missing: [],
    });
  },
);
