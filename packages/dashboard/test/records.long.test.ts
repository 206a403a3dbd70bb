import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { Cluster } from "../../cli/test/cluster.ts";
import { startCommand, withoutWait } from "../../cli/test/command-process.ts";
import { runHere } from "../../cli/test/run-here.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { unpack } from "../../cli/test/upgrading-group.ts";
import { flightRun } from "../src/records/flight.ts";
import { expectAccessible, openPage, servePage } from "./browser.ts";
import { drop } from "./player.ts";

const released = new URL("../../cli/test/released/2c6eb60.mjs.br", import.meta.url);

/** The lines that a command prints, which must succeed. */
async function quorate(...commandLine: string[]): Promise<string[]> {
  const { exit, stdout, stderr } = await runHere(commandLine);
  expect([exit.status, withoutWait(stderr)]).toEqual([0, ""]);
  return stdout.trimEnd().split("\n");
}

/** The path of the flight record of a real leader of two that has taken a write. */
async function recordOfLeader(program?: string): Promise<string> {
  const cluster = await Cluster.prepare(2, []);
  for (const node of cluster.nodes) node.start([], program);
  const { url } = await cluster.leader();
  await quorate("put", "colour", "blue", "--endpoints", cluster.endpoints.join());
  const path = (await SecretFiles.create()).path("flight.qfr");
  await runHere(["flight-record", "--endpoints", url, "--out", path]);
  for (const node of cluster.nodes) await node.kill();
  return path;
}

/** Waits for the page to be at a step, and fails unless it shows what `replay --at` prints. */
async function expectStep(page: Page, path: string, position: number): Promise<void> {
  await page.locator(`input[aria-valuetext^="step ${position} of"]`).waitFor();
  const [step = "", ...state] = await quorate("replay", path, "--at", String(position));
  const shown = page.getByRole("region", { name: "The state of each node" }).locator(".current");
  expect(await shown.textContent()).toBe(state.join("\n"));
  const lines = page.getByRole("region", { name: "The last step" }).locator("pre");
  const [input, ...result] = (await lines.textContent())?.split("\n") ?? [];
  const outcome = result.length === 0 ? "" : ` -> ${result.join("; ")}`;
  expect(step.replace(/ => .*/, "")).toBe(`${position} ${input}${outcome}`);
}

test("a node's flight record is dropped, stepped back through, and opened by replay --open", async () => {
  const path = await recordOfLeader();
  const bytes = await readFile(path);
  const run = flightRun(bytes);
  const { length, marks } = run.outline();
  const page = await openPage(`${await servePage()}#open`);
  await page.getByLabel("File", { exact: true }).waitFor();
  await drop(page, "flight.qfr", bytes);
  await page.getByText(`After ${length} steps the state is the same as in the recording`).waitFor();
  await page.getByRole("slider", { name: "Step" }).press("End");
  await expectStep(page, path, length);
  for (let each = 0, position = length; each < 6; each++) {
    await page.getByRole("button", { name: "Step back" }).click();
    position = run.beside(position, -1);
    await expectStep(page, path, position);
  }
  await expectAccessible(page);

  const elected = marks.findLast(({ text }) => text.includes("is elected"))?.position ?? 0;
  const command = startCommand(["replay", path, "--open", "--at", String(elected)], {
    env: { BROWSER: `${path}.no-browser` },
  });
  await until("it serves", () => command.stdout.includes("Ctrl-C") || command.exit !== undefined);
  const linked = await openPage(/http:\S+/.exec(command.stdout)?.[0] ?? command.stderr);
  await expectStep(linked, path, elected);
  await linked.getByRole("heading", { name: "A majority elects" }).waitFor();
});

test("a record of the released version is chosen as a file, and a damaged one is refused", async () => {
  const path = await recordOfLeader(await unpack(fileURLToPath(released)));
  const bytes = await readFile(path);
  const page = await openPage(`${await servePage()}#open`);
  const choose = (buffer: Buffer): Promise<void> =>
    page
      .getByLabel("File", { exact: true })
      .setInputFiles({ name: "flight.qfr", mimeType: "application/octet-stream", buffer });
  await choose(bytes.subarray(0, -20));
  await page.getByRole("alert").getByText("cannot be read: a section is cut short").waitFor();
  await expectAccessible(page);

  await page.getByRole("link", { name: "Open something else" }).click();
  await choose(bytes);
  await page.getByText("the state is the same as in the recording").waitFor();
  await page.getByRole("slider", { name: "Step" }).press("End");
  await expectStep(page, path, flightRun(bytes).outline().length);
});

test("a seed of whole replicas runs in the worker", async () => {
  const page = await openPage(`${await servePage()}#seed=20&level=whole`);
  await page.getByText("The run ends, and no checker objects.").waitFor();
  await page.getByRole("slider", { name: "Step" }).press("End");
  await page
    .getByRole("region", { name: "The state of each node" })
    .getByText(/n\d+ leader/)
    .first()
    .waitFor();
  await expectAccessible(page);
});

test("Back and Forward tell two records of one name apart, also across a reload", async () => {
  const { url } = await (await Cluster.start(1)).leader();
  const files = await SecretFiles.create();
  // Each record is longer than the one before.
  const record = async (name: string): Promise<Buffer> => {
    await quorate("put", name, "1", "--endpoints", url);
    await runHere(["flight-record", "--endpoints", url, "--out", files.path(name)]);
    return readFile(files.path(name));
  };
  const [first, second] = [await record("first"), await record("second")];
  const page = await openPage(`${await servePage()}#open`);
  await page.getByLabel("File", { exact: true }).waitFor();
  const shows = (bytes: Uint8Array): Promise<void> =>
    page.getByText(`After ${flightRun(bytes).outline().length} steps`).waitFor();
  for (const bytes of [first, second]) {
    await drop(page, "flight.qfr", bytes);
    await shows(bytes);
  }
  await page.goBack();
  await shows(first);
  await page.goForward();
  await shows(second);

  await page.reload();
  await page.getByText("drop it here again").waitFor();
  await drop(page, "flight.qfr", second);
  await shows(second);
  await page.goBack();
  await page.goBack();
  await page.getByText("drop it here again").waitFor();
});
