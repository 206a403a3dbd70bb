import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { applyChange, type Change } from "./changes.ts";
import { decodeCatalog, decodeChanges, encodeCatalog, encodeChanges } from "./format.ts";
import { newCatalogState } from "./state.ts";

function example(name: string): Uint8Array {
  const page = readFileSync(new URL("../../FORMAT.md", import.meta.url), "utf8");
  const [block = ""] = page.split(`hex ${name}\n`)[1]?.split("```") ?? [];
  return Uint8Array.from(Buffer.from(block.replaceAll(/#.*|\s/g, ""), "hex"));
}

test("commands and snapshots of the catalog are as FORMAT.md shows them", () => {
  const changes: Change[] = [
    { kind: "create", name: "a", count: 0, copies: 3, hosts: [] },
    { kind: "place", group: 1, generation: 0, hosts: [1, 2, 3], leader: 2 },
    { kind: "ready", group: 1, node: 3 },
  ];
  const state = newCatalogState();
  for (const change of changes) applyChange(state, change);
  expect(encodeChanges(changes)).toEqual(example("changes"));
  expect(decodeChanges(example("changes"))).toEqual(changes);
  expect(encodeCatalog(state)).toEqual(example("catalog"));
  expect(decodeCatalog(example("catalog"))).toEqual(state);
  expect(() => decodeCatalog(Uint8Array.of(3))).toThrow("unsupported_version");
});

test("only what mentions a restore has version 2, as FORMAT.md shows it", () => {
  const spec = { name: "a", count: 0, copies: 1, hosts: [] };
  const restore: Change = { kind: "restore", ...spec, host: 2, token: 9, declined: [3] };
  const state = newCatalogState();
  applyChange(state, restore);
  expect(encodeChanges([restore])).toEqual(example("restore"));
  expect(decodeChanges(example("restore"))).toEqual([restore]);
  expect(encodeCatalog(state)).toEqual(example("restoring"));
  expect(decodeCatalog(example("restoring"))).toEqual(state);
  applyChange(state, { kind: "abandon", group: 1 });
  expect(encodeCatalog(state)[0]).toBe(1);
});
