// Follows the tutorial with real processes. scripts/real-platforms/docker follows its last step.
import { join } from "node:path";
import { freePorts } from "quorate/testing";
import { describe, type TestContext, test } from "vitest";
import { fetchFresh } from "../processes/fetch.ts";
import type { ProcessGroup, Subprocess } from "../processes/group.ts";
import { testProcesses } from "../processes/of-test.ts";
import { root } from "../tree.ts";
import { blocksOf } from "./blocks.ts";
import { emptyProject, inProject, savedBlock } from "./project.ts";

const page = "docs/start/tutorial.md";
const [greeting = "", orders = "", status = ""] = blocksOf(page)
  .filter(({ language }) => language === "text")
  .map(({ code }) => code);

type Variables = Readonly<Record<string, string>>;

interface Instance {
  readonly process: Subprocess;
  post(path: string): Promise<string>;
}

/** The tutorial's folder, with all its files. */
class Shop {
  readonly folder: string;
  readonly #processes: ProcessGroup;

  constructor(context: TestContext) {
    this.#processes = testProcesses(context);
    this.folder = emptyProject(this.#processes);
    for (const name of ["app.mjs", "shop.test.mjs"]) {
      savedBlock(page, name, this.folder);
    }
  }

  async start(variables: Variables): Promise<Instance> {
    const PORT = String(await freePorts(1));
    const process = this.#processes.node(
      ["app.mjs"],
      inProject(this.folder, { PORT, ...variables }),
    );
    await process.printed(/listening on port/);
    const post = async (path: string): Promise<string> =>
      (await fetchFresh(`http://localhost:${PORT}${path}`, { method: "POST" })).text();
    return { process, post };
  }

  /** Runs Node.js to its end, and returns what it has printed. Rejects unless it succeeds. */
  async run(...args: string[]): Promise<string> {
    const process = this.#processes.node(args, inProject(this.folder));
    if ((await process.exited).status !== 0) throw new Error(process.output);
    return process.stdout;
  }

  quorate(command: string): Promise<string> {
    return this.run(join(root, "bin/quorate.js"), command);
  }
}

/**
 * The lines of `status` to the end of its first table, without what differs from run to run: names, ids, widths
 * and the order of the rows. The indented notes become "…", as in the tutorial.
 */
function beginningOf(output: string): string[] {
  const lines = output
    .slice(0, output.indexOf("┘") + 1)
    .replace(/(^ {2}.*\n)+/m, "…\n")
    .replaceAll(/([ ─])\1+/g, "$1")
    .replaceAll(/^│ \S+:\d+ │ \d+ (.*) \S+ │$/gm, "│ NAME │ ID $1 HOST │")
    .split("\n");
  return [...lines.slice(0, -4), ...lines.slice(-4).toSorted()];
}

describe.concurrent("the tutorial", () => {
  test("shares a rate limit, a lock and a job, also after a kill", async (context) => {
    const { expect } = context;
    const shop = new Shop(context);
    const local = { QUORATE_DISCOVER: "local" };
    const first = await shop.start(local);
    const [second, third] = await Promise.all([shop.start(local), shop.start(local)]);
    await first.process.printed(new RegExp(greeting.replaceAll("…", ".+")));

    let answers = "";
    for (const instance of [first, second, third, first]) {
      answers += await instance.post("/orders/ann");
    }
    expect(answers).toBe(`${orders}\n`);

    const exports = await Promise.all([first.post("/export"), second.post("/export")]);
    const [oneMs = 0, otherMs = 0] = exports.map((text) => Date.parse(text.slice(12, -1)));
    expect(Math.abs(oneMs - otherMs)).toBeGreaterThan(1990);

    await expect
      .poll(async () => beginningOf(await shop.quorate("status")), { timeout: 30_000 })
      .toEqual(beginningOf(status));
    expect(await shop.quorate("jobs")).toContain("report");

    await first.process.kill();
    expect(await second.post("/orders/bob")).toBe("order 4\n");
    await Promise.any([second, third].map(({ process }) => process.printed(/orders so far: 4/)));
    expect(await (await shop.start(local)).post("/orders/bob")).toBe("order 5\n");
  });

  test("has a test that passes", async (context) => {
    context.expect(await new Shop(context).run("--test")).toMatch(/pass 1\b/);
  });
});
