// The manual's table of settings, compared with the types of the options and with the defaults in the code.
import { expect, test } from "vitest";
import { completeOptions } from "../../packages/core/src/complete-options.ts";
import { variablesFor } from "../../packages/node/src/forming/unused-variables.ts";
import { validateTcpOptions } from "../../packages/node/src/network/options.ts";
import { validateWithoutNetwork } from "../../packages/runtime/src/options/replica.ts";
import { historyDefault } from "../../packages/store/src/model/limits.ts";
import { numberIn, quantityOf } from "./numbers.ts";
import { type PublicOption, publicOptions } from "./options.ts";
import { codeIn, rowsIn, textOf, under, unwrapped } from "./page.ts";

const reference = textOf("docs/reference/configuration.md");
const tuning = textOf("docs/internals/tuning.md");
const page = `${reference}\n${tuning}`;
const { openStore, defaultStore, startReplica } = publicOptions();
const members = [...openStore, ...startReplica];

interface Setting {
  readonly options: readonly string[];
  readonly variables: readonly string[];
  readonly byDefault: string;
}

function settingsIn(text: string): Setting[] {
  return rowsIn(text)
    .filter((cells) => cells.length === 5)
    .map(([options = "", variables = "", , byDefault = ""]) => {
      return { options: codeIn(options), variables: codeIn(variables), byDefault };
    });
}

function optionsIn(text: string): string[] {
  return settingsIn(text)
    .flatMap(({ options }) => options)
    .toSorted();
}

/** The names that one of `kinds` has, and none of `others`. */
function namesOf(kinds: readonly PublicOption[][], others: readonly PublicOption[][] = []) {
  const excluded = new Set(others.flat().map(({ name }) => name));
  const names = new Set(kinds.flat().map(({ name }) => name));
  return [...names].filter((name) => !excluded.has(name)).toSorted();
}

/** The number, switch or word with which `text` begins. Undefined if it describes a default in prose. */
function valueIn(text: string): string | undefined {
  const [quantity] = /^\d+([,._]\d+)*( ([KMG]iB|ms|s|min)\b)?/.exec(text) ?? [];
  if (quantity !== undefined) return String(quantityOf(quantity.replaceAll("_", "")));
  return /^[`"]([^`"]+)[`"]|^(true|false)\b/.exec(text)?.slice(1).join("");
}

/** The value that the page gives each setting: by its option, or else by its variable. */
const stated = new Map(
  settingsIn(page).map(({ options, variables, byDefault }) => [
    options[0] ?? variables[0],
    valueIn(byDefault),
  ]),
);

test("the table has every public option once, and no other", () => {
  expect(optionsIn(page)).toEqual(namesOf([...members, ...defaultStore]));
});

test("the reference names each option for tuning, and no other", () => {
  const named = codeIn(under(reference, "Options for tuning")).filter(
    (code) => !code.includes("/"),
  );
  expect(named.toSorted()).toEqual(optionsIn(tuning));
});

test("the page says what each setting means", () => {
  const rows = rowsIn(page).filter((cells) => cells.length === 5);
  expect(rows.filter((cells) => !cells.at(-1)?.endsWith("."))).toEqual([]);
});

test("each option has a doc comment", () => {
  const explained = members.flat().filter(({ comment }) => comment !== "");
  expect(namesOf([explained])).toEqual(namesOf(members));
});

test("the page says which function takes which options", () => {
  const fixed = members.filter((kind) => kind.every(({ name }) => name !== "discover"));
  const instances = members.filter((kind) => !fixed.includes(kind));
  expect(optionsIn(under(page, "Instances"))).toEqual(namesOf(instances, fixed));
  expect(optionsIn(under(page, "Only for a store"))).toEqual(namesOf(openStore, startReplica));
  expect(optionsIn(under(page, "Only for startReplica"))).toEqual(namesOf(startReplica, openStore));
  const [, listed = ""] =
    /`defaultStore` also takes the options (.*?)\./.exec(unwrapped(page)) ?? [];
  expect(codeIn(listed).toSorted()).toEqual(namesOf(defaultStore));
});

test("the page has every variable once, and no other", () => {
  const source = textOf("packages/node/src/system/variables.ts");
  const names = (source.match(/^const (settings|forChildren) = \[[^\]]*/gm) ?? []).flatMap(
    (list) => list.match(/(?<=")[A-Z_]+(?=")/g) ?? [],
  );
  const listed = [
    ...settingsIn(page).flatMap(({ variables }) => variables),
    ...rowsIn(under(page, "Clients")).flatMap(([variables = ""]) => codeIn(variables)),
    ...codeIn(under(page, "Variables that Quorate sets")).filter((code) => /^[A-Z]/.test(code)),
  ];
  expect(listed.toSorted()).toEqual(names.map((name) => `QUORATE_${name}`).toSorted());
});

test("each variable stands beside its option", () => {
  for (const { options, variables } of settingsIn(page)) {
    for (const option of options) {
      const [, part] = /^tls\.(ca|cert|key)$/.exec(option) ?? [];
      const own = variablesFor(part === undefined ? option : "tls");
      const ending = part?.toUpperCase() ?? "";
      expect(variables, option).toEqual(own.filter((name) => name.endsWith(ending)));
    }
  }
});

/** The word, text or switch that the file gives `name` by default. */
function wordIn(path: string, name: string): string | undefined {
  const before = name.replaceAll(/[^\w ]/g, String.raw`\$&`);
  const pattern = new RegExp(String.raw`${before}(?: =|\)? \?\?|:) (?:"([^"]+)"|(true|false))`);
  return pattern.exec(textOf(path))?.slice(1).join("");
}

function below(path: string, options: object): [string, unknown][] {
  return Object.entries(options).map(([name, value]) => [path + name, value]);
}

/** What the code makes of options that are left out. */
function completedOptions(): [string, unknown][] {
  const node = { id: 1, clusterId: "default" };
  const ports = { disk: {}, clock: {}, random: {}, stateMachine: {} };
  const replica = validateWithoutNetwork({ ...node, voters: [1], ...ports } as never);
  const { inflight, ...raft } = completeOptions(1, replica.raft);
  const { limits } = validateTcpOptions({ ...node, listen: "127.0.0.1:0", peers: new Map() });
  const options = new Set(namesOf(members));
  return [
    ...below("", replica),
    ...below("raft.", raft),
    ...below("raft.", { inflightCountMax: inflight.countMax, inflightBytesMax: inflight.bytesMax }),
    ...below("connections.", limits),
    ...below("history.", historyDefault),
  ].filter(
    // The id was given, and the limit on memory comes from the process.
    ([name, value]) =>
      options.has(name) &&
      !["id", "memoryBytesMax"].includes(name) &&
      ["number", "boolean"].includes(typeof value),
  );
}

/** The defaults that the code fills in only while it starts a member. */
function writtenDefaults(): Record<string, unknown> {
  const options = "packages/forming/src/options.ts";
  const start = "packages/node/src/forming/start.ts";
  return {
    clusterId: wordIn(start, "clusterId"),
    dataDir: wordIn("packages/node/src/disk/data-directory.ts", "defaultDataDir"),
    expect: numberIn(options, "expect"),
    mayFound: wordIn(options, "mayFound"),
    dataDirLasts: wordIn(options, "dataDirLasts"),
    onLoss: wordIn(options, "onLossDefault"),
    lossWaitMs: numberIn(options, "lossWaitMs"),
    backupIntervalMs: numberIn("packages/forming/src/rules/limits.ts", "backup"),
    leaveWaitMs: numberIn("packages/forming/src/rules/limits.ts", "leave"),
    leavesAtSignal: wordIn("packages/node/src/forming/before-start.ts", "leavesAtSignal"),
    adminSocket: wordIn("packages/app/src/replica/start.ts", "adminSocket"),
    "tls.versionMin": wordIn("packages/node/src/tls/credentials.ts", '"versionMin"]'),
    "tls.verifyNode": wordIn("packages/node/src/tls/peers.ts", "verifyNode"),
    "tls.checkMs": numberIn("packages/node/src/system/watched-files.ts", "options.checkMs"),
    QUORATE_HTTP: wordIn("packages/cli/src/serve/discover-options.ts", '"--http"'),
    // These are compared with one value where they are used, and have no default of their own.
    insecure: false,
    QUORATE_DIRECT_WRITES: true,
  };
}

test("each setting has the default that the code gives it", () => {
  const defined = [...completedOptions(), ...Object.entries(writtenDefaults())];
  expect(Object.fromEntries([...stated].filter(([, value]) => value !== undefined))).toEqual(
    Object.fromEntries(defined.map(([name, value]) => [name, String(value)])),
  );
  const local = numberIn("packages/node/src/forming/start.ts", "expect");
  expect(page).toContain(`, or ${local} with \`local\` |`);
  expect(page).toContain(`else uses ${numberIn("packages/node/src/forming/own-host.ts", "port")}.`);
});

test("the table and the doc comments give an option the same default", () => {
  const differing = members.flat().filter(({ name, byDefault }) => {
    // Between backticks, a doc comment names another option.
    const value = byDefault.startsWith("`") ? undefined : valueIn(byDefault);
    return value !== undefined && value !== stated.get(name);
  });
  // The doc comments of these begin with a value that holds only in some cases.
  expect(namesOf([differing])).toEqual(["id", "memoryBytesMax", "thread"]);
});
