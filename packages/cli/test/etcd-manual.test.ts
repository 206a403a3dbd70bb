// What the help and the manual say about the flags of `quorate etcd`, compared with their definitions.
import { expect, test, vi } from "vitest";
import { codeIn, rowsIn, textOf, under } from "../../../scripts/reference/page.ts";
import { runEtcd } from "../src/etcd/command.ts";
import { refusedFlags, usedFlags } from "../src/etcd/flags.ts";

test("the help has the flags that have an effect, with their arguments and defaults", async () => {
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  await runEtcd(["--help"]);
  const help = write.mock.calls.map(([text]) => String(text)).join("");
  write.mockRestore();
  const listed = [...help.matchAll(/^ {2}--(.*)\n +(.*)$/gm)].map(
    ([, flag = "", meaning = ""]) => `${flag.trim()} ${meaning}`,
  );
  expect(listed).toEqual(Object.entries(usedFlags).map(([name, text]) => `${name} ${text}`));
});

test("the guide has the flags that are refused, and no others", () => {
  const rows = rowsIn(under(textOf("docs/guides/etcd.md"), "Flags that are refused"));
  expect(rows.flatMap(([, flags = ""]) => codeIn(flags)).toSorted()).toEqual(
    [...refusedFlags.keys()].map((name) => `--${name}`).toSorted(),
  );
});
