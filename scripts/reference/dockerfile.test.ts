import { matchesGlob } from "node:path";
import { expect, test } from "vitest";
import { textOf } from "./page.ts";

test("the application's image gets its code, and no secret or data that the manual puts beside it", () => {
  const copies = textOf("examples/deploy/Dockerfile").matchAll(/^COPY (?!--from)(.*) \S+$/gm);
  const sources = [...copies].flatMap(([, words = ""]) => words.split(" "));
  const isCopied = (name: string): boolean =>
    sources.some((source) => source === "." || matchesGlob(name, source));
  const wanted = ["app.mjs", "shop.mjs", "package.json", "package-lock.json", "quorate.tgz"];
  const others = [".env", "tokens", "ca.key", "backup.snap", "backups", "quorate-data"];
  expect([...wanted, ...others].filter(isCopied)).toEqual(wanted);
});
