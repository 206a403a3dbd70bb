import { Progress } from "../progress.ts";
import { summary, totalOf } from "../stage.ts";
import { runVitest } from "../vitest-run.ts";

// A stage runs test files through this program. With `long`, it runs only what `npm test` lacks or runs at a
// smaller size. With `quick` it runs what `npm test` does.
const [mode, ...files] = process.argv.slice(2);
if (files.length === 0) throw new RangeError("the stage has no test files");
const progress = new Progress(`test files in Node.js ${process.version}`, files.length);
const {
  ok,
  details,
  tests = totalOf([]),
} = await runVitest(files, progress, mode === "long" ? mode : undefined);
progress.end();
console.log([details, ...tests.failures.map((name) => `FAIL ${name}`), summary(tests)].join("\n"));
process.exitCode = ok ? 0 : 1;
