import { expect, test } from "vitest";
import { numberIn } from "./numbers.ts";
import { codeIn, sectionsIn, textOf, under } from "./page.ts";

const page = textOf("docs/reference/variables.md");

test("the reference has every variable once, and no other", () => {
  const source = textOf("packages/node/src/system/variables.ts");
  const names = (source.match(/^const (settings|forChildren) = \[[^\]]*/gm) ?? []).flatMap(
    (list) => list.match(/(?<=")[A-Z_]+(?=")/g) ?? [],
  );
  const listed = sectionsIn(page).filter(({ level }) => level === 3);
  expect(listed.map(({ title }) => title).toSorted()).toEqual(
    names.map((name) => `QUORATE_${name}`).toSorted(),
  );
});

/** The word, text or switch that the file gives `name` by default, as a variable would spell it. */
function wordIn(path: string, name: string): string | undefined {
  const pattern = new RegExp(String.raw`${name}(?: =|\)? \?\?|:) (?:"([^"]+)"|(true|false))`);
  const [, text, flag] = pattern.exec(textOf(path)) ?? [];
  return flag === undefined ? text : String(Number(flag === "true"));
}

test("each variable has the defaults that the code gives it", () => {
  const options = "packages/forming/src/options.ts";
  const start = "packages/node/src/forming/start.ts";
  const defaults = {
    LISTEN: [numberIn("packages/node/src/forming/own-host.ts", "port")],
    CLUSTER_ID: [wordIn(start, "clusterId")],
    EXPECT: [numberIn(options, "expect"), numberIn(start, "expect")],
    MAY_FOUND: [wordIn(options, "mayFound")],
    DATA_DIR: [wordIn("packages/node/src/disk/data-directory.ts", "defaultDataDir")],
    DATA_DIR_LASTS: [wordIn(options, "dataDirLasts")],
    ON_LOSS: [wordIn(options, "onLoss")],
    LOSS_WAIT_MS: [numberIn(options, "lossWaitMs")],
    BACKUP_INTERVAL_MS: [numberIn("packages/forming/src/rules/limits.ts", "backup")],
    LEAVE_WAIT_MS: [numberIn("packages/forming/src/rules/limits.ts", "leave")],
    HTTP: [wordIn("packages/cli/src/serve/discover-options.ts", '"--http"')],
    // These are compared with one value where they are used, and have no default of their own.
    DIRECT_WRITES: [1],
    INSECURE: [0],
    LEAVES_AT_SIGNAL: [1],
    THREAD: [1],
  };
  const stated = sectionsIn(page).flatMap(({ title }) => {
    const [line = ""] = /^\*\*Default:\*\*[^]*?\n\n/.exec(under(page, title)) ?? [];
    const values = codeIn(line).filter((code) => !/^quorate[_ ]/i.test(code));
    return values.length === 0 ? [] : [`${title}: ${values.join()}`];
  });
  expect(stated.toSorted()).toEqual(
    Object.entries(defaults)
      .map(([name, values]) => `QUORATE_${name}: ${values.join()}`)
      .toSorted(),
  );
});
