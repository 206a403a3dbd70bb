import { afterEach, expect, test, vi } from "vitest";
import { after, pageAt, type Rows, startBefore } from "./folders.ts";

afterEach(() => vi.unstubAllGlobals());

const { signal } = new AbortController();
const numbered = (count: number, name: (number: string) => string): string[] =>
  Array.from({ length: count }, (_, n) => name(String(n).padStart(6, "0")));
const shown = ({ rows }: Rows): string[] =>
  rows.map(({ folder, entry, count }) => `${folder ?? entry.key} ${count}`);

/** Lets a node with these keys, which are in order, answer. Returns the revisions that it is asked for. */
function serve(keys: readonly string[]): (string | null)[] {
  const asked: (string | null)[] = [];
  vi.stubGlobal("fetch", async (url: string) => {
    const query = new URL(url).searchParams;
    const [from, to] = [query.get("from") ?? "", query.get("to") ?? "~"];
    const all = keys.filter((key) => key >= from && key < to);
    if (query.has("descending")) all.reverse();
    const entries = all.slice(0, Number(query.get("limit"))).map((key) => ({ key, value: "" }));
    asked.push(query.get("revision"));
    return Response.json({
      revision: 7,
      entries,
      more: entries.length < all.length,
      count: all.length,
    });
  });
  return asked;
}

test("a folder of 100,000 keys is counted in one more read, at the same revision", async () => {
  const asked = serve(["a", "a/", "a/b", ...numbered(100_000, (n) => `big/${n}`), "big0", "c/d/e"]);
  const page = await pageAt({ prefix: "", from: "", key: "" }, signal);
  expect(shown(page)).toEqual(["a 1", "a/ 2", "big/ 100000", "big0 1", "c/ 1"]);
  expect([page.more, asked]).toEqual([false, [null, "7"]]);
});

test("pages of folders follow one another in both directions", async () => {
  serve(numbered(120, (n) => `p/${n}/`).flatMap((folder) => numbered(7, (n) => folder + n)));
  const at = (from: string) => ({ prefix: "p/", from, key: "" });
  const pages: string[] = [];
  let from = "";
  for (let more = true; more;) {
    const page = await pageAt(at(from), signal);
    pages.push(...shown(page));
    more = page.more;
    if (more) from = page.rows.map(after).at(-1) ?? "";
  }
  expect(pages).toEqual(numbered(120, (n) => `p/${n}/ 7`));
  expect(await startBefore(at(from), signal)).toBe("p/000050/");
  expect(await startBefore(at("p/000050/"), signal)).toBe("");
});
