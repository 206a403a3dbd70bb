import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { getPriority } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { outputOf } from "../child.ts";
import { testProcesses } from "../processes/of-test.ts";
import { longTest } from "../suite/effort.ts";
import { needs } from "../suite/needs.ts";
import { Fingerprints } from "./fingerprints.ts";
import { Ledger } from "./ledger.ts";
import { Passes, passesPath } from "./passes.ts";
import type { TierStage } from "./plan.ts";
import { Results } from "./results.ts";
import { runTier, type TierOptions } from "./run.ts";

function shell(name: string, line: string, more: Partial<TierStage> = {}): TierStage {
  needs("a POSIX shell");
  return { name, lane: "alone", deadlineMinutes: 5, command: ["sh", "-c", line], ...more };
}

/** A repository with the scripts `a.ts` and `b.ts`, which are not committed. */
class Repository {
  readonly #folder = testProcesses().directory();
  results = new Results(testProcesses().directory());
  /** The stages that the last run has begun. */
  begun: string[] = [];

  static async create(): Promise<Repository> {
    const repository = new Repository();
    await repository.git("init");
    repository.write({
      [passesPath]: "{}\n",
      ".gitignore": "*.log",
      "scripts/a.ts": 'import "./b.ts";',
      "scripts/b.ts": "",
    });
    return repository;
  }

  git(...args: string[]): Promise<string> {
    return outputOf("git", args, { folder: this.#folder });
  }

  pathOf(path: string): string {
    return join(this.#folder, path);
  }

  write(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(this.pathOf(path)), { recursive: true });
      writeFileSync(this.pathOf(path), text);
    }
  }

  /** Forgets all that a fresh clone would lack. */
  cloneAnew(): void {
    this.results = new Results(testProcesses().directory());
  }

  async ledger(): Promise<Ledger> {
    return new Ledger(
      this.results,
      new Passes(this.#folder),
      await Fingerprints.take(this.#folder),
    );
  }

  async run(stages: readonly TierStage[], options: Partial<TierOptions> = {}) {
    this.begun = [];
    const print = (line: string) => void this.begun.push(...(line.match(/\S+(?= begins$)/) ?? []));
    const usual = { resumes: false, skips: true, timesTests: false, print };
    return runTier(stages, await this.ledger(), { ...usual, ...options });
  }

  /** Resumes, and resolves with the stages that this repeats. */
  async repeated(stages: readonly TierStage[]): Promise<readonly string[]> {
    await this.run(stages, { resumes: true });
    return this.begun;
  }
}

test("a run goes on after a failure, and resumes with only what has not passed", async () => {
  const repository = await Repository.create();
  const b = shell("b", "echo 5 passed, 0 failed");
  const failing = shell("a", "echo FAIL x; echo 2 passed, 1 failed; exit 1");
  expect(await repository.run([failing, b])).toEqual({ passed: 7, failures: ["a: x"] });
  expect(await repository.repeated([failing, b])).toEqual(["a"]);
  expect(await repository.run([shell("a", "echo mended"), b], { resumes: true })).toEqual({
    passed: 6,
    failures: [],
  });
  expect(readFileSync(repository.results.logOf("a"), "utf8")).toBe("mended\n");
});

test("a pass is kept only while the stage's command and inputs are the same", async () => {
  const repository = await Repository.create();
  const a = shell("a", "true", { reads: ["scripts/a.ts"] });
  const b = shell("b", "true", { reads: ["scripts/b.ts"] });
  await repository.run([a, b]);
  repository.write({ "ignored.log": "", "docs/page.md": "", "scripts/b.ts": "" });
  expect(await repository.repeated([a, b])).toEqual([]);

  repository.write({ "scripts/a.ts": 'import "./b.ts"; // changed' });
  expect((await repository.ledger()).tableOf([a, b])).toMatch(/^old +a .* changed\nok +b /m);
  expect(await repository.repeated([a, b])).toEqual(["a"]);
  repository.write({ unheard: "" });
  expect(await repository.repeated([a, b])).toEqual(["a", "b"]);
  await repository.git("add", "unheard");
  rmSync(repository.pathOf("unheard"));
  expect(await repository.repeated([a, b])).toEqual(["a", "b"]);
  expect(await repository.repeated([a, { ...b, command: ["sh", "-c", ":"] }])).toEqual(["b"]);
});

longTest("a new commit outdates only a stage that uses it", async () => {
  const repository = await Repository.create();
  const stages = [shell("a", "true"), shell("b", "true", { usesLastCommit: true })];
  await repository.run(stages);
  await repository.git("add", ".");
  const author = ["-c", "user.name=a", "-c", "user.email=a@example.test"];
  await repository.git(...author, "commit", "--no-gpg-sign", "--no-verify", "--message=first");
  expect(await repository.repeated(stages)).toEqual(["b"]);
});

longTest("a pass is not kept if an input was written during the run", async () => {
  const repository = await Repository.create();
  const touch = `touch -t 200101010000 "${repository.pathOf("scripts/a.ts")}"`;
  const stages = [
    shell("a", touch, { reads: ["scripts/a.ts"], isSkippable: true }),
    shell("b", "true", { reads: ["scripts/b.ts"] }),
  ];
  await repository.run(stages);
  expect(await repository.repeated(stages)).toEqual(["a"]);
});

longTest("without git, no pass is kept", async () => {
  const repository = await Repository.create();
  rmSync(repository.pathOf(".git"), { recursive: true });
  const stages = [shell("a", "true", { isSkippable: true })];
  await repository.run(stages);
  expect(await repository.repeated(stages)).toEqual(["a"]);
});

test("a fresh clone skips a skippable stage until its inputs change, and does not count it", async () => {
  const repository = await Repository.create();
  const a = shell("a", "echo 5 passed, 0 failed", { isSkippable: true });
  const stages = [a, shell("b", "true")];
  await repository.run(stages);
  repository.cloneAnew();
  expect(await repository.run(stages)).toEqual({ passed: 1, failures: [] });
  expect((await repository.ledger()).tableOf(stages)).toMatch(/^skip a +its inputs .*\nok +b /m);
  expect(await repository.run(stages, { skips: false })).toEqual({ passed: 6, failures: [] });
  repository.write({ "scripts/b.ts": "// changed" });
  expect(await repository.run(stages)).toEqual({ passed: 6, failures: [] });
});

longTest("a failure of a skippable stage removes its pass from the record", async () => {
  const repository = await Repository.create();
  const line = `test ! -e "${repository.pathOf("broken.log")}"`;
  const stages = [shell("a", line, { isSkippable: true })];
  await repository.run(stages);
  repository.write({ "broken.log": "" });
  await repository.run(stages, { skips: false });
  repository.cloneAnew();
  expect((await repository.run(stages)).failures).toEqual(["a: ended with status 1"]);
});

test("a run that ends early leaves no earlier result to resume from", async () => {
  const repository = await Repository.create();
  await repository.run([shell("a", "true")]);
  await repository.run([shell("build", "false", { lane: "build" }), shell("a", "true")]);
  expect(repository.results.get("a")).toBeUndefined();
});

test("a stage fails at its deadline, and by its status whatever it has printed", async () => {
  const repository = await Repository.create();
  const { failures } = await repository.run([
    shell("a", "sleep 900 & wait", { deadlineMinutes: 0.001 }),
    shell("b", "echo 1 passed, 0 failed; exit 3"),
  ]);
  expect(failures).toEqual(["a: missed its deadline of 0.001 minutes", "b: ended with status 3"]);
});

longTest(
  "a stage has its processor time recorded, and is told where to record that of its tests",
  async () => {
    const repository = await Repository.create();
    const busy =
      "for (let used = 0; used < 550_000; ) used = process.cpuUsage().user + process.cpuUsage().system;";
    const line = `"${process.execPath}" --eval "${busy}"; echo a test >"$TIMES"`;
    await repository.run([shell("a", line), shell("b", "true")], { timesTests: true });
    const { results } = repository;
    expect(results.get("a")?.processorSeconds).toBeGreaterThan(0);
    expect(results.get("b")?.processorSeconds).toBe(0);
    expect(readFileSync(results.timesOf("a"), "utf8")).toBe("a test\n");
  },
);

longTest("a second stage that computes begins once the stages that wait have ended", async () => {
  const repository = await Repository.create();
  const sign = repository.pathOf("second.log");
  const lines: string[] = [];
  const stages = [
    shell("first", `until test -e "${sign}"; do sleep 0.01; done`, { lane: "computes" }),
    shell("second", `touch "${sign}"`, { lane: "computes" }),
    shell("waits", "true", { lane: "waits" }),
  ];
  await repository.run(stages, { print: (line) => void lines.push(line) });
  expect(lines.join("\n")).toMatch(/^ok +waits .* second begins$.*^ok +first /ms);
});

test("a stage that computes has a lower priority, also as an autogroup of Linux", async () => {
  needs("Linux");
  const repository = await Repository.create();
  await repository.run([shell("a", "nice; cat /proc/self/autogroup", { lane: "computes" })]);
  const [ofProcess, ofGroup] = readFileSync(repository.results.logOf("a"), "utf8").split("\n");
  expect(Number(ofProcess)).toBe(Math.min(getPriority() + 10, 19));
  expect(ofGroup?.endsWith(" nice 10")).toBe(existsSync("/proc/self/autogroup"));
});
