// The command against a real control socket, behind which the test plays the instance.
import { once } from "node:events";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { RaftError } from "@quorate/core";
import { askInDirectory, connectInDirectory } from "@quorate/node";
import type { FormingStatus } from "@quorate/runtime";
import type { ContinuationPlan } from "@quorate/forming";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { ControlSocket } from "../../node/src/forming/control.ts";
import { startCommand } from "./command-process.ts";
import { runHere } from "./run-here.ts";

const usual: ContinuationPlan = {
  action: "continue",
  summary: "A new group would begin.",
  missing: [
    { id: 2, address: "b:1\u001B[2J" },
    { id: 3, address: "" },
  ],
  risks: ["Writes may be lost."],
};

async function waiting(given: Partial<ContinuationPlan> = {}) {
  const directory = testProcesses().directory();
  const plan = { ...usual, ...given };
  const order = vi.fn<() => Promise<void>>(async () => {});
  const control = new ControlSocket(directory);
  onTestFinished(() => control.close());
  await control.listen(() => {});
  const status = () => ({ waitsFor: "a majority is gone" }) as FormingStatus;
  control.attach({ status, planContinuation: () => plan, continue: order });
  const words = ["continue", "--data-dir", directory];
  const run = (...flags: string[]) => runHere([...words, ...flags]);
  return { directory, control, plan, order, words, run };
}

test.for([
  ["continue", "--yes", 0, 1],
  ["resume", "--yes", 0, 1],
  ["none", "--yes", 0, 0],
  ["impossible", "--yes", 1, 0],
  ["continue", "--yes --dry-run", 0, 0],
  ["continue", "--yes --json", 2, 0],
] as const)("the plan %s with %s exits with %i", async ([action, flags, status, orderCount]) => {
  const { run, order } = await waiting({ action });
  expect((await run(...flags.split(" "))).exit.status).toBe(status);
  expect(order).toHaveBeenCalledTimes(orderCount);
});

test("shows who is missing and what may be lost, as text and as JSON", async () => {
  const { run } = await waiting();
  expect((await run("--dry-run")).stdout).toMatch(
    /node 2 at b:1\\x1b.*\n {2}- node 3\n[^]*- Writes may/,
  );
  const { stdout } = await run("--dry-run", "--json");
  expect(JSON.parse(stdout)).toEqual({ ...usual, waitsFor: "a majority is gone" });
});

longTest.for([
  ["another word", "yes", usual.missing, /not confirmed/],
  ["a voter that has returned meanwhile", "continue", usual.missing.slice(1), /has changed/],
] as const)("gives no order after %s", async ([, answer, missing, complaint]) => {
  const { words, plan, order } = await waiting();
  const command = startCommand(words, { input: "open" });
  await command.printed(/type "continue"/);
  plan.missing = missing;
  command.write(`${answer}\n`);
  expect((await command.exited).status).toBe(1);
  expect(command.stderr).toMatch(complaint);
  expect(order).not.toHaveBeenCalled();
});

test("tells an order that was refused from one whose outcome is unknown", async () => {
  const { run, order, control } = await waiting();
  const outcome = () => run("--yes").then(({ exit, stderr }) => `${exit.status} ${stderr}`);
  order.mockRejectedValueOnce(new RaftError("unavailable", "no data"));
  expect(await outcome()).toBe("3 quorate: no data\n");
  order.mockRejectedValueOnce(new RaftError("deadline_exceeded", "it waits"));
  expect(await outcome()).toMatch(/^4 quorate: it waits\nThe order may or may not/);
  order.mockImplementationOnce(() => control.close());
  expect(await outcome()).toMatch(/^4 .* has hung up/);
  expect(await outcome()).toMatch(/^3 .* no running instance .* --data-dir/);
});

test("stops waiting at its deadline, and a repeated order joins the one in force", async () => {
  const { directory, order } = await waiting();
  order.mockReturnValue(new Promise(() => {}));
  await expect(askInDirectory(directory, "continue", 10)).rejects.toThrow(/has not answered/);
  await expect(askInDirectory(directory, "continue", 10)).rejects.toThrow(/has not answered/);
  await askInDirectory(directory, "plan", 60_000);
  expect(order).toHaveBeenCalledOnce();
});

test("does not trust a socket that another user may have put there", async () => {
  needs("POSIX files");
  const directory = testProcesses().directory();
  await mkdir(join(directory, ".sockets"));
  await writeFile(join(directory, ".sockets", "000000000-1-control-00000000"), "");
  await chmod(join(directory, ".sockets"), 0o777);
  const { stderr } = await runHere(["continue", "--data-dir", directory, "--yes"]);
  expect(stderr).toContain("its sockets are not trusted");
});

test.for(["continued\n", "continue", `continue${" ".repeat(64)}\n`])(
  "the request %j is no order",
  async (request) => {
    const { directory, order } = await waiting();
    const { socket } = await connectInDirectory(directory, "control");
    await once(socket.resume().end(request), "close");
    expect(order).not.toHaveBeenCalled();
  },
);

test("status says what an instance without HTTP waits for", async () => {
  const { directory } = await waiting();
  await expect(connectInDirectory(directory)).rejects.toThrow(/no running instance/);
  const { exit, stdout } = await runHere(["status", "--endpoints", `dir:${directory}`]);
  expect(stdout).toMatch(/is not ready[^]* waits: a majority is gone\n$/);
  expect(exit.status).toBe(3);
});
