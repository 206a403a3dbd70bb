// Real processes whose applications use up the file descriptors, as too many visitors do.
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { Platform } from "./platform.ts";

test("a group that runs out of file descriptors warns, waits, and loses nothing", async (context) => {
  needs("Linux");
  const platform = await Platform.open(context, { hasTarget: true });
  const pods = await platform.startThree();
  const askAll = (line: string): Promise<string[]> => Promise.all(pods.map((pod) => pod.ask(line)));
  const output = (): string => pods.map(({ process }) => process.output).join("");
  await Promise.all(pods.map((pod) => pod.seesVoters(3)));
  for (const { process } of pods) {
    execFileSync("prlimit", ["--pid", String(process.pid), "--nofile=256:256"]);
  }
  await askAll("useUpFiles");
  await askAll("writeCarts");
  const warning = /cannot create the next file of its log.*EMFILE.*ulimit -n/;
  await until("a member warns", () => warning.test(output()), 180_000);

  await askAll("freeFiles");
  for (const pod of pods) await pod.answers("attempt after", "after");
  await askAll("stopCarts");
  const acknowledged = Array.from(output().matchAll(/^stored (\S+)$/gm), ([, key]) => key);
  expect(acknowledged).not.toEqual([]);
  for (const keys of await askAll("keys")) {
    expect(keys.split(",")).toEqual(expect.arrayContaining(acknowledged));
  }
  expect(new Set(pods.flatMap(({ origins }) => origins)).size).toBe(1);
});
