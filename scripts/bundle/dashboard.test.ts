import { brotliDecompressSync } from "node:zlib";
import { expect, test } from "vitest";
import { type Chunk, packDashboard } from "./dashboard.ts";

function chunk(fileName: string, more: Partial<Chunk> = {}): Chunk {
  const code = `code of ${fileName}`;
  return { fileName, code, isEntry: false, imports: [], dynamicImports: [], ...more };
}

const worker = chunk("dashboard-worker.js", {
  isEntry: true,
  imports: ["core.js"],
  dynamicImports: ["flight.js"],
});
const others = [
  chunk("main.js", { isEntry: true, imports: ["node:fs"], dynamicImports: ["runtime.js"] }),
  chunk("flight.js", { imports: ["runtime.js"] }),
  chunk("core.js"),
];

test("packDashboard packs what only browsers load, and names what they share with the rest", () => {
  const chunks = [worker, ...others, chunk("runtime.js", { imports: ["core.js"] })];
  const { bytes, packed } = packDashboard({ "index.html": "page" }, chunks);
  expect(packed).toEqual(["dashboard-worker.js", "flight.js"]);
  expect(JSON.parse(brotliDecompressSync(bytes).toString())).toEqual({
    texts: {
      "index.html": "page",
      "assets/dashboard-worker.js": "code of dashboard-worker.js",
      "assets/flight.js": "code of flight.js",
    },
    shared: ["core.js", "runtime.js"],
  });
});

test("packDashboard refuses a worker that would come to need Node.js", () => {
  const chunks = [worker, ...others, chunk("runtime.js", { imports: ["node:os"] })];
  expect(() => packDashboard({}, chunks)).toThrow("cannot load node:os");
});
