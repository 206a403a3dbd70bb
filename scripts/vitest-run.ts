import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { type Ended, runTool } from "./child.ts";
import { at, listOf, parseJson, textAt } from "./json.ts";
import type { Progress } from "./progress.ts";
import type { Tally, Verdict } from "./stage.ts";
import { root } from "./tree.ts";

/** The argument that makes Vitest print the lines that `followProgress` reads. */
export const progressReporter: string = `--reporter=${join(root, "scripts/suite/progress-reporter.mjs")}`;

/**
 * Returns a reader for the lines of Vitest's output. It advances `progress` by one step for each test file,
 * shows each failure at once, and passes the other lines to `onOther`.
 */
export function followProgress(
  progress: Progress,
  onOther: (line: string) => void,
): (line: string) => void {
  return (line) => {
    const [, share] = /^\[progress\] (\S+)$/.exec(line) ?? [];
    if (share !== undefined) progress.advance(Number(share));
    else if (line.startsWith("[failed] ")) progress.print(line);
    else onOther(line);
  };
}

/** Runs the quick tests in `paths`, or only the long ones. The details tell what failed or was left out. */
export async function runVitest(
  paths: readonly string[],
  progress: Progress,
  tag?: "long",
): Promise<Verdict> {
  const folder = mkdtempSync(join(tmpdir(), "quorate-test-"));
  try {
    const report = join(folder, "report.json");
    const lines: string[] = [];
    const env = tag === "long" ? { LONG: "1" } : {};
    const ended = await runTool(
      "vitest",
      [
        "run",
        "--allowOnly=false",
        "--reporter=minimal",
        "--reporter=json",
        progressReporter,
        `--outputFile.json=${report}`,
        ...(tag === undefined ? [] : [`--tags-filter=${tag}`]),
        ...paths.map((path) => join(root, path)),
      ],
      {
        timeoutMs: 120 * 60_000,
        env,
        onLine: followProgress(progress, (line) => lines.push(line)),
      },
    );
    const text = readReport(report);
    const tests = tallyOf(text, ended, tag);
    const ok = tests.failures.length === 0;
    return { ok, details: [...(ok ? [] : lines), ...leftOut(text)].join("\n"), tests };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The text of the report; undefined if there is none, for example because vitest crashed. */
function readReport(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}

/**
 * Counts the results in vitest's JSON report. These count as failures: a test that did not run, a file that
 * could not be loaded, a run without tests, and a run that ended badly although no test failed, because of a
 * crash or an error outside of any test. If the run was limited to a `tag`, only the tests with it count.
 */
export function tallyOf(
  report: string | undefined,
  ended: Pick<Ended, "ok" | "how">,
  tag?: string,
): Tally {
  const failures: string[] = [];
  let passed = 0;
  for (const file of filesIn(report)) {
    const path = relative(root, textAt(file, "name") ?? "a file without a name");
    const tests = listOf(at(file, "assertionResults")).filter(
      (test) => tag === undefined || listOf(at(test, "tags")).includes(tag),
    );
    for (const test of tests) {
      const status = textAt(test, "status") ?? "unknown";
      if (status === "passed") passed += 1;
      else if (lackOf(test) === undefined) {
        failures.push(`${path}: ${textAt(test, "fullName") ?? ""} (${status})`);
      }
    }
    if (textAt(file, "status") !== "passed" && !tests.some(hasFailed)) {
      failures.push(`${path}: ${textAt(file, "message") ?? "could not be run"}`);
    }
  }
  if (report === undefined) failures.push(`vitest left no report: it ${ended.how}`);
  else if (passed + failures.length === 0) failures.push("vitest ran no tests");
  else if (!ended.ok && failures.length === 0) {
    failures.push(`vitest ${ended.how}, though no test failed: an error outside of any test`);
  }
  return { passed, failures };
}

/** One line for each test that needs what this system lacks. Such a test neither passes nor fails. */
export function leftOut(report: string | undefined): readonly string[] {
  const tests = filesIn(report).flatMap((file) => listOf(at(file, "assertionResults")));
  return tests.flatMap((test) => {
    const need = lackOf(test);
    return need === undefined ? [] : `left out, needs ${need}: ${textAt(test, "fullName") ?? ""}`;
  });
}

function filesIn(report: string | undefined): readonly unknown[] {
  return report === undefined ? [] : listOf(at(parseJson(report), "testResults"));
}

function lackOf(test: unknown): string | undefined {
  return textAt(at(test, "meta"), "lacks");
}

function hasFailed(test: unknown): boolean {
  return textAt(test, "status") === "failed";
}
