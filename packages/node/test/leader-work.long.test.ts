import { join } from "node:path";
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** The latest term in which `child` has begun to work; 0 if there is none. */
function termOf({ stdout }: Subprocess): number {
  return Math.max(
    0,
    ...Array.from(stdout.matchAll(/works in term (\d+)\n/g), ([, n]) => Number(n)),
  );
}

test("the late command of a paused leader never takes effect after its successor's first", async () => {
  needs("signals");
  const processes = testProcesses();
  const directory = processes.directory();
  const [a, b, c] = await freeAddresses(3);
  const cluster = JSON.stringify({ 1: a, 2: b, 3: c });
  const script = new URL("leader-work-child.mjs", import.meta.url);
  // In development, a read rehearses each command, and would tell the old leader of its successor.
  const options = { ipc: true, env: { NODE_ENV: "production" } };
  const all = ["1", "2", "3"].map((id) =>
    processes.node([script, id, join(directory, id), cluster], options),
  );
  await until("a leader works", () => all.some((child) => termOf(child) > 0));
  const old = at(
    all.toSorted((one, other) => termOf(other) - termOf(one)),
    0,
  );
  const term = termOf(old);

  old.send({ pauseIn: term });
  await old.printed(/pauses\n/);
  const others = all.filter((child) => child !== old);
  await until("its successor works", () => others.some((child) => termOf(child) > term));
  // On a busy machine, a successor can be elected before the old leader has paused itself.
  await until("the late commands have ended", () => {
    old.signal("SIGCONT");
    return /ends .*\n/.test(old.stdout);
  });
  expect(old.stdout).toMatch(/ends (not_leader,|leadership_lost,){2}applied\n/);
  await old.printed(new RegExp(`stops in term ${term}\n`));

  old.send({});
  const items = JSON.parse(await old.printed(/items (.*)\n/)) as string[];
  // The command without the option shows that the late ones would have reached the successor.
  const sinceSuccessor = items.slice(items.indexOf(`first of ${term}`) + 1);
  expect(sinceSuccessor[0]).toMatch(/^first of/);
  expect(items.filter((item) => item.startsWith("late"))).toEqual(["late without ifTerm"]);
});
