// A replica of `startReplica` has no store, and reads no variables of a store.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { RaftError } from "@quorate/core";
import { memberOptionNames } from "../../node/src/forming/unused-options.ts";
import { withOptionNames } from "@quorate/runtime";
import { expect, test } from "vitest";
import { root } from "../../../scripts/tree.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { forReplica } from "../src/replica/messages.ts";
import { startOwn } from "./own-replicas.ts";

const stateMachine = {
  apply: (entries: unknown[]) => entries.map(() => new Uint8Array(0)),
  query() {},
  snapshots: { kind: "memory", save: () => [], async restore() {} },
};

test.for([
  ["set QUORATE_DISCOVER=local, or wait", 'set discover: "local", or wait'],
  ["set QUORATE_IGNORE=10.0.0.1:7001,[::1]:7 on all", 'set ignore: "10.0.0.1:7001,[::1]:7" on all'],
  ["with QUORATE_ON_LOSS=continue.", 'with onLoss: "continue".'],
  ["lower QUORATE_EXPECT or the option expect. If", "lower options.expect. If"],
  ["set QUORATE_ADVERTISE, or the option advertise, to", "set options.advertise to"],
  ["set QUORATE_SECRET (or the option secret) to", "set options.secret to"],
  ["give that as QUORATE_SECRET_FILE", "give that as secret: { file }"],
  ["add secret: process.env.QUORATE_SECRET on", "add secret: process.env.QUORATE_SECRET on"],
  ["QUORATE_MEMORY_BYTES must be a number", "QUORATE_MEMORY_BYTES must be a number"],
])("%s", ([text = "", expected]) => {
  expect(withOptionNames(text)).toBe(expected);
});

test("each variable that a message of an instance names stands for an option of startReplica", () => {
  const ofInstances = [
    "discover",
    "ignore",
    "expect",
    "mayFound",
    "dataDirLasts",
    "onLoss",
    "backup",
  ];
  const folders = ["runtime/src/overview", "forming/src", "node/src/forming", "node/src/tls"];
  const named = folders.flatMap((folder) =>
    readdirSync(join(root, "packages", folder), { recursive: true, encoding: "utf8" })
      .filter((name) => /(?<!\.test)\.ts$/.test(name))
      .flatMap((name) => readFileSync(join(root, "packages", folder, name), "utf8").split("\n"))
      .filter((line) => !/^\s*(\/?\*|\/\/)/.test(line))
      .flatMap((line) => line.match(/QUORATE_[A-Z_]+/g) ?? []),
  );
  const options = new Set(named.map((name) => /\w+(?=:|$)/.exec(withOptionNames(name))?.[0]));
  expect(options.size).toBeGreaterThan(8);
  expect([...Object.keys(memberOptionNames), ...ofInstances]).toEqual(
    expect.arrayContaining([...options]),
  );
});

test("the errors, the warnings and the status of an instance name options", async () => {
  const [listen = ""] = await freeAddresses(1);
  const instance = { discover: [listen], listen, expect: 1, stateMachine };
  await expect(startOwn(instance)).rejects.toThrow("and set options.secret to its output");
  const { replica, warnings } = await startOwn({ ...instance, insecure: true, dataDirLasts: true });
  expect(replica.status().forming?.arbiter).toMatchObject({
    reason: "options.dataDirLasts is set",
  });
  expect(warnings.join()).toMatch(/with an empty state.*Set options.backup to keep/);
  expect(warnings.join()).not.toMatch(/QUORATE_|\bstore\b/);
});

test("a warning that suggests a command says how that reaches the replica", () => {
  const warning = new RaftError("unavailable", "Add it with quorate member add 4 HOST:PORT.");
  expect(String(forReplica(warning, "data/1"))).toMatch(/--endpoints \S*dir:.*data.1\S?$/);
  expect(String(forReplica(warning, undefined))).toContain("use replica.members");
  const other = new RaftError("unavailable", "use quorate recover");
  expect(forReplica(other, "data/1")).toBe(other);
});
