import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { ProcessGroup, type ProcessOptions, type Subprocess } from "./group.ts";
import { testProcesses } from "./of-test.ts";

const endless = "setInterval(() => {}, 1000)";

function evaluate(code: string, options?: ProcessOptions): Subprocess {
  return testProcesses().node(["--eval", code], options);
}

test("output is complete at the end, even if a child of the process writes it later", async () => {
  const parent = evaluate(`
    const late = 'process.stdin.resume().on("end", () => console.log("late"))';
    child_process.spawn(process.execPath, ["-e", late], { stdio: ["pipe", 1, 2], detached: true });
    process.exit(3);`);
  expect(await parent.exited).toEqual({ status: 3, signal: null });
  expect(await parent.firstLine()).toBe("late");
});

test("a process has only the chosen variables, and by default nothing that keeps it alive", async () => {
  const child = evaluate(
    `process.stdin.resume();
    console.log([process.env.VITEST, process.env.OWN, "PATH" in process.env, process.connected].join())`,
    { inherits: (name) => name !== "VITEST", env: { OWN: "own" } },
  );
  await child.exited;
  expect(child.stdout).toBe(",own,true,\n");
});

test("open input can be written to, and old output is dropped on request", async () => {
  const child = evaluate("process.stdin.pipe(process.stdout)", { input: "open", keptBytes: 2 });
  child.write("a1");
  expect(await child.printed(/a(\d)/)).toBe("1");
  child.write("b2");
  child.endInput();
  await child.exited;
  expect(child.output).toBe("b2");
});

test("a wait for a message skips others, and fails when the time is up or the process ends", async () => {
  const child = evaluate('process.on("message", (message) => process.send(message))', {
    ipc: true,
  });
  for (const number of [1, 2]) child.send(number);
  expect(await child.nextMessage((number) => number === 2)).toBe(2);
  await expect(child.nextMessage(undefined, 1)).rejects.toThrow("ran for 1 ms without a message");
  child.signal("SIGKILL");
  await expect(child.nextMessage()).rejects.toThrow("ended with SIGKILL without a message");
});

test("a wait for a program that does not exist fails with the reason", async () => {
  await expect(testProcesses().start("./no-such-program", []).firstLine()).rejects.toThrow(
    "ENOENT",
  );
});

test("work that fails leaves no process and no directory", async () => {
  let child: Subprocess | undefined;
  let cwd = "";
  const work = ProcessGroup.with(async (processes) => {
    cwd = processes.directory();
    child = processes.node(["--eval", endless], { cwd });
    throw new Error("failed");
  });
  await expect(work).rejects.toThrow("failed");
  expect([child?.exit?.signal, existsSync(cwd)]).toEqual(["SIGKILL", false]);
});
