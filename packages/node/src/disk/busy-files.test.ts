import { afterEach, expect, test, vi } from "vitest";
import { storageError } from "../system/storage-error.ts";
import { systemCode } from "../system/system-code.ts";
import { despiteReaders, isRemoved } from "./busy-files.ts";

const refusal = (code: string): Error => Object.assign(new Error(code), { code });

function runOn(platform: NodeJS.Platform): void {
  vi.stubGlobal("process", Object.create(process, { platform: { value: platform } }));
}

afterEach(() => void vi.unstubAllGlobals());

test.each([
  ["win32", "EPERM", 3, "done after 70 ms"],
  ["win32", "EBUSY", 8, "done after 2550 ms"],
  ["win32", "EPERM", 9, "EPERM after 2550 ms"],
  ["win32", "ENOENT", 1, "ENOENT after 0 ms"],
  ["linux", "EPERM", 1, "EPERM after 0 ms"],
] as const)("on %s, a change that meets %s %i times: %s", async (platform, code, count, wanted) => {
  runOn(platform);
  let [attemptCount, waitedMs] = [0, 0];
  const change = async (): Promise<void> => {
    if (++attemptCount <= count) throw refusal(code);
  };
  const setTimer = (ms: number, callback: () => void) => {
    waitedMs += ms;
    queueMicrotask(callback);
    return { cancel() {} };
  };
  const outcome = await despiteReaders(change, { now: () => waitedMs, setTimer }).then(
    () => "done",
    systemCode,
  );
  expect(`${outcome} after ${waitedMs} ms`).toBe(wanted);
});

test.each([
  ["linux", "ENOENT", true],
  ["linux", "EPERM", false],
  ["win32", "EPERM", true],
  ["win32", "EIO", false],
] as const)("on %s, whether %s may mean that a file was removed: %s", (platform, code, wanted) => {
  runOn(platform);
  expect(isRemoved(storageError("open a", refusal(code)))).toBe(wanted);
});
