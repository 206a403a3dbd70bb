// What docs/guides/frameworks.md says about breakpoints.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import type { Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { emptyProject, inProject } from "./project.ts";

const program = `
  import { defaultStore } from "quorate";

  const store = await defaultStore();
  console.log("start number", await store.increment("starts"));

  await store.withLock("report", ({ signal }) => {
    debugger;
    console.log(signal.aborted ? "the lock is lost" : "the lock is held");
  });`;

/** Attaches a debugger. The returned function sends it a command, and waits for the named event. */
async function debuggerOf(process: Subprocess) {
  const socket = new WebSocket(await process.printed(/(ws:\S+)\s/));
  onTestFinished(() => socket.terminate());
  await process.awaiting("a debugger", once(socket, "open"));
  socket.on("message", (data: Buffer) => {
    socket.emit((JSON.parse(data.toString()) as { method?: string }).method ?? "answer");
  });
  return (method: string, event: string) => {
    socket.send(JSON.stringify({ id: 1, method }));
    return process.awaiting(event, once(socket, event));
  };
}

test("the only voter keeps voting at a breakpoint, and loses its lock", async () => {
  const processes = testProcesses();
  const folder = emptyProject(processes);
  const app = join(folder, "app.mjs");
  writeFileSync(app, program);
  const options = inProject(folder, { QUORATE_DISCOVER: "local" });
  const first = processes.node(["--inspect-brk=127.0.0.1:0", app], options);
  const send = await debuggerOf(first);
  await send("Debugger.enable", "answer");
  await send("Runtime.runIfWaitingForDebugger", "Debugger.paused");
  await send("Debugger.resume", "Debugger.paused");
  await first.printed(/start number 1/);

  const second = processes.node([app], options);
  expect(await second.printed(/start number (\d+)\n/)).toBe("2");
  expect(await second.printed(/the lock is (\w+)\n/)).toBe("held");

  await send("Debugger.resume", "Debugger.resumed");
  expect(await first.printed(/the lock is (\w+)\n/)).toBe("lost");
});
