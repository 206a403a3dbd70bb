import { describe, expect, test } from "vitest";
import { changesBetween } from "./check.ts";
import { reportOf } from "./report.ts";

describe("reportOf", () => {
  const files: Record<string, string> = {
    "shared.d.cts": `
import { Server } from "node:net";
/** A comment. */
interface Peer {
  /** Another. */
  readonly server: Server;
}
interface Unreached {}
declare class Log<Peer> {
  first: Peer;
}
export { Peer, Unreached, Log };`,
    "index.d.cts": `
import { Log, Peer as Peer$1 } from "./shared.cjs";
type Peer = string;
declare function open(peer: Peer$1): Peer;
export { Log, Peer, open };`,
    "index.js": "export function open() {}",
  };
  const report = reportOf(new Map([["quorate", "index"]]), (name) => files[name] ?? "");

  test("has each declaration that an entry reaches once, by name and without comments", () => {
    expect(report.split("\n\n").slice(1)).toEqual([
      'import { Server } from "node:net";',
      "// quorate (type)\ndeclare class Log<Peer> {\n  first: Peer;\n}",
      "// quorate\ndeclare function open(peer: Peer_2): Peer;",
      "// quorate\ntype Peer = string;",
      "interface Peer_2 {\n  readonly server: Server;\n}\n",
    ]);
  });

  test("changes only with a word on what has changed, and on how to accept it", () => {
    expect(changesBetween(report, report)).toEqual([]);
    expect(changesBetween(report, report.replace("first:", "last:")).join("\n")).toMatch(
      /^Log:\n- {3}first: Peer;\n\+ {3}last: Peer;\n.*npm run api/,
    );
  });
});
