import { describe, expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

describe.for(["quorate", "quorate/core"])("the bundled RaftNode of %s", (entry) => {
  test.for([
    ["applies a command once if its driver empties a Ready", "emptied", [2]],
    ["applies only the commands after the option applied", "applied", [2]],
    ["repeats a snapshot that is reported as lost before advance", "reported", [2, 2]],
    ["takes its peers from an iterator", "iterator", [1, 2, 3]],
    ["ignores the answer to a read from before its restart", "restarted", [2]],
    ["elects a leader if its driver sends only `messages`", "oneList", "leader"],
  ] as const)("%s", async ([, way, result]) => {
    const driver = testProcesses().node([new URL("driver-child.mjs", import.meta.url), entry, way]);
    expect(await driver.firstLine()).toBe(JSON.stringify(result));
  });
});
