import { expect, test } from "vitest";
import { examplesIn } from "../examples.ts";
import { testProcesses } from "../processes/of-test.ts";
import { longTest } from "../suite/effort.ts";
import { withFreePorts } from "./ports.ts";
import { runBlock } from "./run.ts";

const block = (code: string, marker = ""): string => `${marker}\n\`\`\`ts\n${code}\n\`\`\`\n`;

/** Runs the last block of a page. */
async function run(...blocks: readonly string[]): Promise<void> {
  const page = examplesIn({ path: "docs/x.md", text: blocks.join("") });
  for (const last of page.slice(-1)) await runBlock(last, page, testProcesses());
}

test("a program sees the latest version of a file, and is stopped after its output", async () => {
  await run(
    block("export const n: number = 1;", "<!-- file: n.ts -->"),
    block("export const n: number = 2;", "<!-- file: n.ts -->"),
    block(`import { n } from "./n.ts";
      console.error("(on purpose)"); // => (on purpose)
      setInterval(() => console.log({ n, text: "a".repeat(80) }), 5); // => { n: 2, text: 'a…' }`),
  );
});

test.each([
  ["throws", 'throw new Error("oops");', /ended with 1 without[^]*oops/],
  ["prints another text", "console.log(1.5); // => 105", /without printing \/105/],
  ["prints in another order", 'console.log("b a"); // => a\n// => b', /without printing/],
  ["ends before its last line", "process.exit(0);", /ended with 0 without/],
  ["warns", 'console.warn("quorate: trouble");', /warned:\nquorate: trouble/],
  [
    "warns with a text that contains what it promises",
    'console.log(1); // => 1\nconsole.warn("quorate: node 1 is in trouble");',
    /warned:\nquorate: node 1/,
  ],
  [
    "fails when it is stopped",
    'setInterval(() => {}, 1000); process.on("SIGTERM", () => process.exit(3));',
    /ended with 3/,
  ],
])("a program fails that %s", async (_, code, message) => {
  await expect(run(block(code))).rejects.toThrow(message);
});

longTest("a file that is called .mjs must be JavaScript", async () => {
  const file = block("export const n: number = 1;", "<!-- file: n.mjs -->");
  await expect(run(file, block('import "./n.mjs";'))).rejects.toThrow("SyntaxError");
});

longTest("a program that runs until it is stopped need not reach its last line", async () => {
  const code = 'console.log("up"); // => up\nawait new Promise(() => setInterval(() => {}, 1000));';
  await run(block(code, "<!-- until: stopped -->"));
});

longTest("a program has a group of its own, or else servers", async () => {
  const code = `import { defaultStore } from "quorate";
    await using store = await defaultStore();
    console.log("count", await store.increment("n")); // => count 1
    console.log("member", "replica" in store);`;
  await run(block(`${code} // => member true`));
  const ready = 'console.log((await fetch("http://127.0.0.1:8001/readyz")).status); // => 200';
  await run(block(`${code} // => member false\n${ready}`, "<!-- with: servers -->"));
});

test("each literal port gets a free one, and a server listens on loopback", async () => {
  const code = 'a.listen(3000); b.listen(0, "::1"); f("localhost:3000", "127.0.0.1:7001");';
  const edit = await withFreePorts([code], { 7001: 5 });
  const port = /\d+/.exec(edit(code))?.[0] ?? "";
  expect(port).not.toBe("3000");
  expect(edit(code)).toBe(
    `a.listen(${port}, "127.0.0.1"); b.listen(0, "::1"); f("localhost:${port}", "127.0.0.1:5");`,
  );
});
