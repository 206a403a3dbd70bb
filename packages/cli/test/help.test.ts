import { expect, test } from "vitest";
import { unwrapped } from "../../../scripts/reference/page.ts";
import { commands } from "./commands.ts";
import { runHere } from "./run-here.ts";

async function helpOf(command: string): Promise<string> {
  return (await runHere([...command.split(" "), "--help"])).stdout;
}

/** `quorate local` gives these to the servers that it starts. */
const internalFlags = ["serve --etcd-optional", "serve --exit-with-parent"];

/** These reach a host through its data directory, so they accept credentials but use none. */
const forHosts = ["group list", "group remove", "member drain"];
const credentials = ["--ca", "--cert", "--key", "--token-file", "--user"];

const hiddenFlags = [
  ...internalFlags,
  ...forHosts.flatMap((name) => credentials.map((flag) => `${name} ${flag}`)),
];

// `quorate etcd` has a parser and a help of its own.
const parsed = commands.filter(([name]) => name !== "etcd");

test.for(parsed)("the help of %s explains its arguments and flags", async ([name, command]) => {
  const help = unwrapped(await helpOf(name));
  expect(command.description()).not.toBe("");
  expect(help).toContain(`Usage: quorate ${name} ${command.usage()} ${command.description()}`);
  for (const option of command.options) {
    const { argChoices = [], description, envVar, flags, long = "" } = option;
    if (hiddenFlags.includes(`${name} ${long}`)) continue;
    expect(description, flags).not.toBe("");
    const opening = ` ${flags} ${description}`;
    expect(help).toContain(opening);
    const [notes] = /^ \(.*?\)/.exec(help.split(opening)[1] ?? "") ?? [""];
    const value: unknown = option.defaultValue;
    const isShown = typeof value === "string" || typeof value === "number";
    for (const word of [argChoices, envVar ?? [], isShown ? String(value) : []].flat()) {
      expect(notes, flags).toContain(word);
    }
  }
});

test.for(parsed)("the examples in the help of %s use flags that exist", async ([name]) => {
  const examples = (await helpOf(name)).replaceAll("\\\n", "").match(/(?<=\$ quorate ).*/g) ?? [];
  for (const example of examples) {
    const [, command] = commands.findLast(([one]) => `${example} `.startsWith(`${one} `)) ?? [];
    const flags = command?.options.map(({ long }) => long);
    expect(flags, example).toEqual(expect.arrayContaining(example.match(/--[a-z-]+/g) ?? []));
  }
});

test.for(forHosts)("the help of %s has no credentials or URLs, which it accepts", async (name) => {
  const help = await helpOf(name);
  expect(help).toContain("--endpoints <dir:path>");
  expect(help).not.toMatch(new RegExp([...credentials, "http:", "such key"].join("|")));
  const flags = new Map(commands).get(name)?.options.map(({ long }) => long);
  expect(flags).toEqual(expect.arrayContaining(credentials));
});

test("the help of status says that its exit status is no verdict on health", async () => {
  const help = await helpOf("status");
  expect(help).toContain("does not say whether the group is healthy");
  expect(help).not.toContain("a condition on keys");
});

test("the help of lock and lead lists their own exit statuses", async () => {
  const [lock, lead] = [await helpOf("lock"), await helpOf("lead")];
  expect(lock).toMatch(/6 the lock was still taken .* 7 the lock was lost/);
  expect(lead).toContain("Exit status");
  expect(lock + lead).not.toContain("a condition on keys");
  expect(lead).not.toContain("7 the lock");
});

test.for(["serve", "put", "locks", "dashboard", "member list", "check"])(
  "no line in the help of %s continues the one before",
  async (command) => {
    expect(await helpOf(command)).not.toMatch(/^ {2}--\S+( <\S+>)? +(and|or|its|as|default:) .*/m);
  },
);
