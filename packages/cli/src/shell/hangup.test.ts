import { expect, onTestFinished, test } from "vitest";
import { listenToHangup } from "./hangup.ts";

/** What SIGHUP means for a process whose outputs are terminals or not, before and at the signal. */
function meaningOf(before: boolean, then: boolean): string[] {
  let isTerminal = before;
  const meanings: string[] = [];
  listenToHangup(
    { onClosed: () => meanings.push("closed"), onAsked: () => meanings.push("asked") },
    () => isTerminal,
  );
  isTerminal = then;
  process.emit("SIGHUP", "SIGHUP");
  return meanings;
}

test("SIGHUP means that the terminal was closed only for a process that had one and lost it", () => {
  onTestFinished(() => void process.removeAllListeners("SIGHUP"));
  expect(meaningOf(true, false)).toEqual(["closed"]);
  expect(meaningOf(true, true)).toEqual(["asked"]);
  expect(meaningOf(false, false)).toEqual(["asked"]);
});
