import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { chaptersOf, linkedFiles } from "./pages.ts";

test("chaptersOf takes titles, sections and order from the tables of the index", () => {
  const index =
    "[x](x.md)\n## One\n| page |\n| [B](b.md) | [y](y.md) |\n## Two\n| [`A`](../a.md) |";
  expect(chaptersOf(index)).toEqual([
    { path: "docs/b.md", title: "B", section: "One" },
    { path: "a.md", title: "A", section: "Two" },
  ]);
});

test("linkedFiles follows links from the index, and makes text files of sources and folders", () => {
  const root = folderWith({
    "docs/README.md": "[a](../a.md#b--c)",
    "a.md": "# `b` & c\n[x](src/x.ts) [src](src) ![p](p.svg) [home](docs/README.md)",
    "src/x.ts": "code",
    "p.svg": "<svg/>",
    "unlinked.md": "",
  });
  expect(Object.fromEntries(linkedFiles(root))).toEqual({
    "docs/README.md": "[a](../a.md#b-c)",
    "a.md": "# b & c\n[x](src/x.ts.txt) [src](src.txt) ![p](p.svg) [home](docs/README.md)",
    "src/x.ts.txt": "\uFEFFsrc/x.ts\n\ncode",
    "src.txt": "\uFEFFsrc\n\nx.ts",
    "p.svg": Buffer.from("<svg/>"),
  });
});

test("linkedFiles makes links of the paths that a page names, and follows them", () => {
  const root = folderWith({
    "docs/README.md": "[`examples/a`](../examples/a/README.md) `examples/a` `key/a` `fuzz/src/`",
    "examples/a/README.md": "`fuzz/src/x.ts`\n```\n`fuzz/src/x.ts`\n```",
    "fuzz/src/x.ts": "code",
  });
  const example = "[`examples/a`](../examples/a/README.md)";
  expect(Object.fromEntries(linkedFiles(root))).toEqual({
    "docs/README.md": `${example} ${example} \`key/a\` [\`fuzz/src/\`](../fuzz/src.txt)`,
    "examples/a/README.md": "[`fuzz/src/x.ts`](../../fuzz/src/x.ts.txt)\n```\n`fuzz/src/x.ts`\n```",
    "fuzz/src.txt": "\uFEFFfuzz/src\n\nx.ts",
    "fuzz/src/x.ts.txt": "\uFEFFfuzz/src/x.ts\n\ncode",
  });
});

function folderWith(files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), "quorate-site-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  return root;
}
