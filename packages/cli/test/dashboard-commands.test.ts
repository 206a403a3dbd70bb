// @module-tag long
import { chmod, readdir, readFile } from "node:fs/promises";
import { freeRange, startMember } from "@quorate/node";
import { FlightReplay } from "@quorate/runtime";
import { StoreMachine } from "@quorate/store";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { plainRequest } from "../../server/test/plain-request.ts";
import { Cluster } from "./cluster.ts";
import { startCommand } from "./command-process.ts";
import { servePage } from "./page-server.ts";
import { runHere } from "./run-here.ts";

/** Starts a command that serves the page, and waits for its link. */
async function serving(
  commandLine: readonly string[],
  env: Record<string, string>,
): Promise<{ command: Subprocess; link: URL }> {
  const command = startCommand(commandLine, { env });
  await until("it serves", () => command.stdout.includes("Ctrl-C") || command.exit !== undefined);
  expect(command.stderr).toBe("");
  return { command, link: new URL(/http:\S+/.exec(command.stdout)?.[0] ?? "") };
}

/** Runs a command with `--open`, and returns the link that it has printed and given to the browser. */
async function opened(files: SecretFiles, commandLine: readonly string[]): Promise<URL> {
  needs("a POSIX shell");
  const BROWSER = await files.write("a browser", '#!/bin/sh\nprintf "%s\\n" "$@" > "$0.link"\n');
  await chmod(BROWSER, 0o700);
  const { link } = await serving([...commandLine, "--open"], { BROWSER });
  const given = (): Promise<string> => readFile(`${BROWSER}.link`, "utf8").catch(() => "");
  await until("the browser has the link", async () => (await given()) === `${link.href}\n`);
  return link;
}

test("dashboard serves the page without a group to this machine, until Ctrl-C", async () => {
  const { command, link } = await serving(["dashboard"], {});
  expect(link.href).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/$/);
  expect(await (await fetch(link)).text()).toContain('name="quorate-group" content="none"');
  const statuses = [
    await plainRequest(link.href, { headers: { host: "dashboard.example" } }),
    await plainRequest(link.href, { method: "DELETE" }),
    await plainRequest(`${link.href}v1/status`),
    await plainRequest(`${link.href}file`),
  ].map(({ status }) => status);
  expect(statuses).toEqual([403, 405, 404, 404]);
  command.signal("SIGINT");
  expect(await command.exited).toEqual({ status: 0, signal: null });
});

longTest.for(sampled(["/no/such/browser", "false"], 1))(
  "--open serves on if %s opens nothing",
  async (BROWSER) => {
    const { command, link } = await serving(["dashboard", "--open"], { BROWSER });
    await until("it says so", () => command.stdout.includes("No browser was opened: "));
    expect((await fetch(link)).status).toBe(200);
  },
);

test("dashboard --out writes the files, but not among others", async () => {
  const folder = (await SecretFiles.create()).path("site/raft");
  expect((await runHere(["dashboard", "--out", folder])).exit.status).toBe(0);
  expect((await readdir(folder)).toSorted()).toEqual(["assets", "index.html"]);
  expect(await readFile(`${folder}/index.html`, "utf8")).toContain('content="none"');
  for (const [out, text] of [
    [folder, "is not empty"],
    [`${folder}/index.html/below`, "--out: ENOTDIR"],
  ] as const) {
    const { exit, stderr } = await runHere(["dashboard", "--out", out]);
    expect([exit.status, stderr]).toEqual([2, expect.stringContaining(text)]);
  }
});

longTest("replay --open leads to the record, at a step that it has", async () => {
  const files = await SecretFiles.create();
  const replica = await startMember({
    id: 1,
    cluster: { 1: `127.0.0.1:${await freeRange(1)}` },
    dataDir: files.path("1"),
    stateMachine: new StoreMachine(),
    segmentBytes: 65_536,
  });
  await replica.propose(new Uint8Array(20));
  const record = replica.flightRecord() ?? new Uint8Array();
  await replica.close();
  const path = await files.write("a&b #1.qfr", record);
  const link = await opened(files, ["replay", path, "--at", "2"]);
  expect(link.hash).toBe("#file=a%26b%20%231.qfr&at=2");
  expect((await plainRequest(new URL("file", link).href)).body.equals(record)).toBe(true);

  const beyond = String(new FlightReplay(record).stepCount + 1);
  const { exit, stderr } = await runHere(["replay", path, "--open", "--at", beyond]);
  expect([exit.status, stderr]).toEqual([2, expect.stringContaining("the last step is")]);
});

longTest("sim --open leads to a scenario, or to a seed", async () => {
  const files = await SecretFiles.create();
  const text = await readFile(
    new URL("../../sim/test/scenarios/flaw-forgets-vote.txt", import.meta.url),
    "utf8",
  );
  const link = await opened(files, ["sim", "--replay", await files.write("run.txt", text)]);
  expect(link.hash).toBe("#file=run.txt");
  expect(await (await fetch(new URL("file", link))).text()).toBe(text);
  const seed = await opened(files, [
    "sim",
    "--seed",
    "7",
    "--level",
    "whole",
    "--service",
    "store",
  ]);
  expect(seed.hash).toBe("#seed=7&level=whole&service=store");
});

longTest("what cannot be shown is refused before anything is served", async () => {
  const nonsense = await (await SecretFiles.create()).write("nonsense", "nonsense\n");
  const taken = new URL(await servePage()).host;
  for (const [text, ...commandLine] of [
    [`${nonsense}: `, "replay", nonsense, "--open"],
    [`${nonsense}: `, "sim", "--replay", nonsense, "--open"],
    ["--open needs a single seed or scenario", "sim", "--open"],
    ["--service needs --level whole", "sim", "--seed", "1", "--service", "store", "--open"],
    ["cannot be used with", "sim", "--seed", "1", "--print", "--open"],
    ["cannot be used with", "replay", nonsense, "--json", "--open"],
    ["cannot be used with", "dashboard", "--out", nonsense, "--open"],
    [`cannot listen on ${taken}`, "dashboard", "--http", taken],
  ] as const) {
    const { exit, stdout, stderr } = await runHere(commandLine);
    expect([exit.status, stdout, stderr]).toEqual([2, "", expect.stringContaining(text)]);
  }
});

longTest("serve --no-dashboard serves no page", async () => {
  const { url } = await (await Cluster.start(1, ["--no-dashboard"])).leader();
  const response = await fetch(url);
  expect(response.status).toBe(404);
  expect(await response.text()).toContain("this node serves no dashboard");
});
