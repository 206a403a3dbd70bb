import { expect, test } from "vitest";
import { warnOfOwnName } from "./own-name.ts";

test("a warning says so if others cannot reach a node by its name", async () => {
  const warnings: string[] = [];
  const log = { warn: (_: object, text: string) => warnings.push(text) };
  const known: Record<string, string> = { n1: "127.0.1.1", n2: "10.0.0.2", "10.0.0.3": "10.0.0.3" };
  const find = async (host: string): Promise<{ address: string }> => {
    const address = known[host];
    if (address === undefined) throw new Error("no such name");
    return { address };
  };
  for (const host of ["n1", "n2", "n3", "10.0.0.3", "127.0.0.1", "localhost"]) {
    await warnOfOwnName({ nodes: host }, log as never, find);
  }
  expect(warnings).toEqual([
    "n1 is 127.0.1.1 on this machine, so other machines cannot reach its port for nodes",
  ]);
});
