import { execFileSync } from "node:child_process";
import { closeSync, constants, openSync, writeSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";
import { type CommandSetting, run, startCommand } from "../command-process.ts";

/** A group of one in `directory`, which serves. */
async function startNode(directory: string, setting: CommandSetting): Promise<Subprocess> {
  const [peers, http] = await freePorts(2);
  const node = startCommand(
    [
      ...["serve", "--id", "1", "--cluster", `1=127.0.0.1:${peers}`, "--tick-ms", "20"],
      ...["--http", `127.0.0.1:${http}`, "--data-dir", "data", "--segment-bytes", "65536"],
      ...["--token-file", "tokens"],
    ],
    { cwd: directory, ...setting },
  );
  const readyz = `http://127.0.0.1:${http}/readyz`;
  const isReady = (): Promise<boolean> =>
    fetch(readyz).then(
      ({ ok }) => ok,
      () => false,
    );
  await until("the node serves", isReady);
  return node;
}

async function directoryWithTokens(): Promise<string> {
  const directory = testProcesses().directory();
  await writeFile(join(directory, "tokens"), "the-first-token-of-all");
  return directory;
}

longTest(
  "SIGHUP makes a node read its files again, and does not end it, under nohup neither",
  async () => {
    needs("a POSIX shell");
    const directory = await directoryWithTokens();
    const node = await startNode(directory, { within: ["nohup"] });
    await writeFile(join(directory, "tokens"), "none");
    node.signal("SIGHUP");
    await until("the tokens were read", () => node.stdout.includes("new tokens cannot be used"));
    await writeFile(join(directory, "tokens"), "the-second-token-of-all");
    node.signal("SIGHUP");
    await until("the tokens are used", () => node.stdout.includes("tokens reloaded"));
    node.signal("SIGTERM");
    expect(await node.exited).toEqual({ status: 0, signal: null });
  },
);

longTest("a node that is stopped ends although nobody reads its log", async () => {
  needs("a POSIX shell");
  const directory = await directoryWithTokens();
  const pipe = join(directory, "log");
  execFileSync("mkfifo", [pipe]);
  const reader = openSync(pipe, constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(reader));
  const fill = (): void => {
    for (;;) writeSync(reader, Buffer.alloc(4096));
  };
  expect(fill).toThrow("EAGAIN");
  const within = ["sh", "-c", 'exec "$@" > log', "sh"];
  const node = await startNode(directory, { within });
  node.signal("SIGTERM");
  expect(await node.exited).toEqual({ status: 0, signal: null });
});

test("a signal that arrives while a node is being loaded ends it with status 0, too", async () => {
  // As soon as anything listens. A real signal takes an iteration of the event loop, by which all may be loaded.
  const send = "queueMicrotask(() => this.emit(name))";
  const early = `process.on("newListener", function (name) { if (name === "SIGTERM") ${send} })`;
  const env = { NODE_OPTIONS: `--import data:text/javascript,${encodeURIComponent(early)}` };
  const [peers] = await freePorts(1);
  const places = `--cluster 1=127.0.0.1:${peers} --http 127.0.0.1:0 --data-dir data`.split(" ");
  const cwd = await directoryWithTokens();
  const { exit, stdout, stderr } = await run(["serve", "--id", "1", ...places], { env, cwd });
  expect([exit, stdout, stderr]).toEqual([{ status: 0, signal: null }, "", ""]);
});
