import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { run, startCommand } from "../../cli/test/command-process.ts";
import { until } from "../../node/test/until.ts";
import { stories } from "../src/stories/catalogue.ts";
import { expectAccessible, openPage, servePage } from "./browser.ts";
import { button, drop, moving, positionOf, slider, statesOf } from "./player.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

async function open(hash: string, viewport = { width: 1280, height: 800 }): Promise<Page> {
  return openPage(`${await servePage()}#${hash}`, { viewport });
}

/** Steps forward until `selector` is on the page. */
async function stepTo(page: Page, selector: string): Promise<void> {
  while ((await page.locator(selector).count()) === 0) {
    await moving(page, () => button(page, "Step forward").click());
  }
}

longTest("a group plays by itself, elects a leader, and another after a crash", async () => {
  const page = await open("");
  await page.getByLabel("Speed").selectOption("16");
  await page.getByRole("button", { name: /leader, term 1/ }).click();
  await button(page, "Crash").click();
  await page.getByRole("button", { name: /leader, term [2-9]/ }).waitFor();
  await button(page, "Restart").click();
  await button(page, "Keep writing").click();
  await page
    .locator("li.log", { hasText: /applied\s([4-9]|\d\d)/ })
    .nth(4)
    .waitFor();
  await button(page, "Copy link").click();
  await button(page, "Pause").click();
  await moving(page, () => button(page, "Step back").click());
  await until("the address follows", async () => page.url().endsWith(`=${await positionOf(page)}`));
  await expectAccessible(page);
});

longTest("dropped votes bring an election, which a link shares and undo reverts", async () => {
  const page = await open("nodes=3&at=3");
  await slider(page).waitFor();
  for (let count = 0; count < 2; count++) {
    await stepTo(page, ".message.yes");
    await page.locator(".message.yes").click();
    expect(await page.getByRole("group", { name: "What is picked" }).innerText()).toContain(
      "granted=true",
    );
    await moving(page, () => button(page, "Drop").click());
  }
  await moving(page, () => page.locator(".mark.elected").first().click());
  const states = await statesOf(page);
  expect(states).toMatch(/leader term=2/);
  expect(await page.getByRole("region", { name: "The last step" }).innerText()).toContain("§5.2");

  await page.waitForURL(new RegExp(`do=\\d+drop\\d+-\\d+drop\\d+&at=${await positionOf(page)}$`));
  const other = await openPage(page.url());
  expect(await statesOf(other)).toBe(states);

  await moving(page, () => button(page, "Undo my last change").click());
  await moving(page, () => page.locator(".mark.elected").first().click());
  expect(await statesOf(page)).toMatch(/leader term=1/);
});

longTest("time can be dragged back and forth, and all can be done by keyboard", async () => {
  const page = await open("nodes=3&at=3");
  const start = await statesOf(page);
  const { x, y, width, height } = (await slider(page).boundingBox()) ?? expect.fail();
  await page.mouse.move(x + 10, y + height / 2);
  await page.mouse.down();
  await moving(page, () => page.mouse.move(x + width * 0.9, y + height / 2, { steps: 5 }));
  await page.locator(".node.leads").waitFor();
  await page.mouse.up();
  await moving(page, () => slider(page).fill("3"));
  await page.locator("[aria-valuetext^='step 3 ']").waitFor();
  expect(await statesOf(page)).toBe(start);

  await moving(page, () => slider(page).press("PageUp"));
  await page.getByLabel("Messages on their way").press("ArrowDown");
  await moving(page, () => button(page, "Delay").press("Enter"));
  await page.getByRole("button", { name: /, leader,/ }).press("Enter");
  await moving(page, () => button(page, "Cut off").press("Enter"));
  expect(await page.getByRole("img", { name: /are not connected/ }).count()).toBe(2);
  await moving(page, () => page.keyboard.press("ArrowLeft"));
  expect(await page.getByRole("img", { name: /are not connected/ }).count()).toBe(0);

  await page.getByLabel("Number of nodes").press("ArrowDown");
  await page.getByRole("heading", { name: "A group of 4" }).waitFor();
  expect(await page.locator(":focus").count()).toBe(1);
});

test("the election story opens in a browser, and begins to play", async () => {
  const page = await open("story=election");
  expect(await page.getByRole("region", { name: "Story" }).innerText()).toMatch(/1 of \d/);
  await moving(page, () => button(page, "Show me").click());
});

longTest("the election story is told chapter by chapter, also on a narrow screen", async () => {
  const page = await open("stories", { width: 360, height: 740 });
  await expectAccessible(page);
  await page.getByRole("link", { name: "An election" }).click();
  await page.getByLabel("Speed").selectOption("16");
  const story = page.getByRole("region", { name: "Story" });
  const count = Number(/1 of (\d+)/.exec(await story.innerText())?.[1]);
  await button(page, "Show me").click();
  for (let chapter = 2; chapter <= count; chapter++) {
    await button(page, "Play").waitFor();
    await button(page, "Continue").click();
    await story.getByText(`${chapter} of ${count}`, { exact: true }).waitFor();
  }
  expect(await story.innerText()).toMatch(/two majorities share a node/);
  expect(await page.locator("button:focus:enabled").count()).toBe(1);
  expect((await statesOf(page)).match(/^n\d leader/gm)).toEqual(["n1 leader"]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(360);
  await expectAccessible(page);

  await button(page, "Back").click();
  await story.getByText(`${count - 1} of ${count}`, { exact: true }).waitFor();
  await button(page, "Play").waitFor();
  await button(page, "Continue").click();
  const end = await positionOf(page);
  await button(page, "Let it run on").click();
  await until("the group runs on", async () => (await positionOf(page)) > end + 50);
});

longTest("every story opens", async () => {
  const page = await open("stories");
  for (const { name, title } of stories) {
    await page.goto(page.url().replace(/#.*/, `#story=${name}`));
    await page.getByRole("heading", { name: title, level: 2 }).waitFor();
    expect(await page.getByRole("region", { name: "Story" }).innerText()).toMatch(/1 of \d/);
  }
});

longTest("a dropped scenario opens at its failure, and its address holds it", async () => {
  const page = await open("open");
  await drop(page, "wrong.txt", Buffer.from("hello"));
  await page.getByRole("link", { name: "Open something else" }).click();
  await page.getByRole("heading", { name: "Open a file" }).waitFor();
  await expectAccessible(page);
  await drop(
    page,
    "flaw.txt",
    readFileSync(join(root, "packages/sim/test/scenarios/flaw-forgets-vote.txt")),
  );
  await page.getByText("Failed at this step: I7 One Vote per Term").waitFor();
  await expectAccessible(page);
  await moving(page, () => button(page, "Step back").click());
  await page.waitForURL(/#scenario=.*&at=5$/);
  await page.reload();
  await page.getByText("Failed at step 6").waitFor();
  expect(await statesOf(page)).toContain("n5 down");
});

longTest("what cannot be opened says why, as text", async () => {
  const page = await open("story=<img src=x>");
  await page.getByText('there is no story "<img src=x>", only election,').waitFor();
  await drop(page, "a.txt", Buffer.from("node n1 simple memory\nexpect holds\nfly n1\n"));
  await page.getByText("line 3: unknown: fly").waitFor();
  await page.goto(page.url().replace(/#.*/, "#live"));
  await page.getByText("no node serves this page").waitFor();
  await expectAccessible(page);
});

function rewrite(path: string, change: (text: string) => string): void {
  writeFileSync(path, change(readFileSync(path, "utf8")));
}

function withBug(code: string): string {
  const stale = /(?<=else if ?\()(\w+)\.term ?< ?\w+\.term(?=\))/g;
  expect(code.match(stale)).toHaveLength(1);
  return code.replace(stale, "$&&&$1.kind!==`request-vote-response`");
}

/** A copy of the package whose core counts the votes of earlier terms. Returns its folder. */
function mutatedPackage(): string {
  const folder = testProcesses().directory();
  for (const name of ["bin", "dist", "package.json"]) {
    cpSync(join(root, name), join(folder, name), { recursive: true });
  }
  const dist = join(folder, "dist");
  const core = readdirSync(dist).find((name) => /^core-.*\.cjs$/.test(name)) ?? "";
  rewrite(join(dist, core), withBug);
  // The page's worker has a copy of the core.
  rewrite(join(dist, "packed-page.js"), (code) =>
    code.replace(/[\w+/=]{1000,}/, (packed) => {
      const json = withBug(brotliDecompressSync(Buffer.from(packed, "base64")).toString());
      const params = { [constants.BROTLI_PARAM_QUALITY]: 1 };
      return brotliCompressSync(json, { params }).toString("base64");
    }),
  );
  return folder;
}

longTest("a run that a mutant broke opens from its seed, at the step that broke", async () => {
  const cwd = mutatedPackage();
  const setting = {
    cwd,
    program: join(cwd, "bin/quorate.js"),
    env: { BROWSER: "no-such-browser" },
  };
  let found: RegExpExecArray | null = null;
  for (let first = 1; found === null; first += 10) {
    expect(first).toBeLessThan(100);
    const { stdout } = await run(
      ["sim", "--seeds", `${first}-${first + 9}`, "--no-shrink"],
      setting,
    );
    found = /^seed (\d+): Violation: (I1: .*)/m.exec(stdout);
  }
  const [, seed = "", violation = ""] = found;
  const command = startCommand(["sim", "--seed", seed, "--open"], setting);
  await until("the link is printed", () => command.stdout.includes("Ctrl-C"));
  const page = await openPage(/http:\S+/.exec(command.stdout)?.[0] ?? "");
  await page.getByText("Failed at this step: I1 Election Safety").waitFor();
  expect(await page.getByRole("region", { name: "Failure" }).innerText()).toContain(violation);
  expect(await page.locator(".node.acting.leads").count()).toBe(1);
  await moving(page, () => button(page, "Step back").click());
  await moving(page, () => page.locator(".mark.failure").click());
  await page.getByText("Failed at this step").waitFor();
});
