// The manual's pages on the command, compared with the definitions of its commands and flags.
import { expect, test } from "vitest";
import { quantityOf } from "../../../scripts/reference/numbers.ts";
import { codeIn, rowsIn, textOf, under } from "../../../scripts/reference/page.ts";
import { exitStatus } from "../src/shell/exit-status.ts";
import { commands } from "./commands.ts";

const page = textOf("docs/reference/command.md");

/** What the help gives as the default of a flag. */
function defaultIn(help: string): string {
  return /\((?:default|at first)[^:]*: (.*)\)/.exec(help)?.[1] ?? "";
}

/** The quantity with which `text` begins; NaN if there is none. */
function leadingQuantity(text: string): number {
  return quantityOf(/^\d+(,\d+)*( (MiB|ms|s|min)\b)?/.exec(text)?.[0] ?? "");
}

test("the reference names each command once, and no other", () => {
  const named = rowsIn(under(page, "Commands")).flatMap(([names = ""]) => codeIn(names));
  const runnable = commands.filter(([, command]) => command.commands.length === 0);
  expect(named.toSorted()).toEqual(runnable.map(([name]) => name).toSorted());
});

test("the table of settings has flags that serve has, with the defaults of its help", () => {
  const settings = rowsIn(textOf("docs/reference/configuration.md")).filter(
    (row) => row.length === 5,
  );
  const options = new Map(commands).get("serve")?.options ?? [];
  for (const [, , flags = "", byDefault = ""] of settings) {
    for (const flag of codeIn(flags)) {
      const option = options.find(({ long }) => long === flag);
      expect(option, flag).toBeDefined();
      const value: unknown = option?.defaultValue;
      const help = typeof value === "number" ? String(value) : defaultIn(option?.description ?? "");
      if (!Number.isNaN(leadingQuantity(help))) {
        expect(leadingQuantity(byDefault), flag).toBe(leadingQuantity(help));
      }
    }
  }
});

test("the reference explains each exit status, and no other", () => {
  const listed = rowsIn(under(page, "Exit statuses")).map(([status]) => Number(status));
  expect(listed).toEqual([...new Set(Object.values(exitStatus))]);
});
