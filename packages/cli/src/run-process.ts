import { closeSync } from "node:fs";
import { parse } from "node:path";
import { isatty } from "node:tty";
import { prepareVariables } from "@quorate/node";
import { hangupFilter, isUnderNohup, listenToHangup } from "./shell/hangup.ts";
import { type CommandGroup, runCommandLine } from "./command-line.ts";

/** How long a node that has stopped waits until the last lines of its log are read, in milliseconds. */
const lastLinesMs = 1_000;

/** Commands that run until they are stopped, and write a log. */
const services: ReadonlySet<string | undefined> = new Set(["serve", "local", "etcd"]);

/** Runs the command line of this process, and sets its exit status. */
export async function runProcess(groups: readonly CommandGroup[]): Promise<void> {
  leaveTerminalAtExit();
  const [, program = "", ...words] = process.argv;
  // Through a link of that name, the program stands in for etcd.
  const argv = parse(program).name === "etcd" ? ["etcd", ...words] : words;
  const isService = services.has(argv[0]);
  if (isService) stopEarly();
  else endAtHangup();
  prepareVariables();
  process.exitCode = await runCommandLine(groups, argv);
  // What is written to a full pipe would keep the process alive until somebody reads it.
  if (isService) setTimeout(() => end(), lastLinesMs).unref();
}

/** Lets a signal end a service that is still being loaded, as it will later: with status 0. */
function stopEarly(): void {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      // Once the service listens itself, it has something to stop.
      if (process.listenerCount(signal) === 1) end(0);
    });
  }
}

/** Lets SIGHUP end a command as it does any program, except under `nohup`. */
function endAtHangup(): void {
  const ifMeant = hangupFilter();
  listenToHangup({
    onClosed: () => end(129),
    onAsked: () => {
      // A command that listens itself has something to release, or to pass the signal on to.
      if (process.listenerCount("SIGHUP") === 1 && !isUnderNohup()) ifMeant(() => end(129));
    },
  });
}

/** Ends this process whatever still keeps it alive. */
function end(status?: number): void {
  // oxlint-disable-next-line unicorn/no-process-exit -- only this ends a write to a full pipe
  process.exit(status);
}

/** At its end, Node.js restores the settings of a terminal, and aborts if that was closed. */
function leaveTerminalAtExit(): void {
  const terminals = [0, 1, 2].filter(isatty);
  process.once("exit", () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
