import { writeFile } from "node:fs/promises";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { Cluster, type ClusterNode } from "./cluster.ts";
import { run, startCommand } from "./command-process.ts";
import { runHere } from "./run-here.ts";
import { until } from "../../node/test/until.ts";

/** Runs a command line, and returns its exit status followed by all that it wrote. */
type Say = (line: string, ...words: readonly string[]) => Promise<string>;

async function serving(...options: readonly string[]): Promise<{ node: ClusterNode; say: Say }> {
  const node = await (await Cluster.start(1, options)).leader();
  const say: Say = async (line, ...words) => {
    const all = [...line.split(" "), ...words, "--endpoints", node.url];
    const { exit, stdout, stderr } = await runHere(all);
    return `${exit.status} ${stdout}${stderr}`.trimEnd();
  };
  return { node, say };
}

test("keys are written under conditions, listed, read from the history and deleted", async () => {
  const { node, say } = await serving("--history-count", "77");
  expect(await say("put a/1 one --if-absent")).toBe("0 stored at revision 2");
  expect(await say("put a/1 two --if-absent")).toMatch(/^6 .*is at revision 2/);
  expect(await say("put a/1 two --if-revision 2 --json")).toBe('0 {"revision":3}');
  expect(await say("put a/ä \u001B[2J\n")).toMatch(/^0 stored at index \d+$/);
  expect(await say("get a/1 --json")).toContain('"two","createRevision":2,"modRevision":3');
  expect(await say("get a/1 --revision 2")).toBe("0 one");
  expect(await say("get a/1 --revision 99")).toMatch(/^1 .*future_revision/);
  expect(await say("get b --json")).toBe("1 quorate: b: not found");

  expect(await say("list a/")).toBe("0 a/1\ttwo\na/ä\t$'\\x1b[2J\\n'");
  expect(await say("list --keys-only --descending --limit 1 --local")).toBe("0 a/ä");
  expect(await say("list --keys-only --json")).not.toContain("value");
  expect(await say("list --count --revision 3 --json")).toBe('0 {"revision":3,"count":1}');
  expect(await say("list b")).toBe("0");

  expect(await say("delete a/1 --if-revision 2")).toMatch(/^6 /);
  expect(await say("delete --prefix", "")).toMatch(/^2 .*the prefix is empty/);
  expect(await say("delete --prefix a/")).toBe("0 deleted 2 keys at revision 5");
  expect(await say("delete a/1 --json")).toMatch(/^1 /);
  expect(await say("compact 4")).toBe("0 the history begins at revision 4");
  expect(await say("watch --from-revision 2")).toMatch(/^1 .*before revision 4 is gone/s);

  expect(await say("put t v --ttl 1,5")).toMatch(/^2 .*must be a time/);
  await say("put t v --ttl 2h");
  expect(await say("status")).toContain("format 4, revision 6, history from 4, keys 1, leases 1");
  const metrics = await (await fetch(`${node.url}/metrics`)).text();
  for (const line of ["format 4", "revision 6", "keys 1", "leases 1", "history_limit_changes 77"]) {
    expect(metrics).toContain(`\nquorate_store_${line}\n`);
  }
  const { stdout } = await runHere(["log", "inspect", node.dataDir, "--entries", "1-99"]);
  expect(stdout).toContain("use format 4, and limit the history to 77 changes");
  expect(stdout).toContain('if (modRevision of "a/1" = 2) then (put "a/1" = "two") else (get');
  expect(stdout).toContain('put "t" = "v", for 7200000 ms');
});

test("watch goes on across a restart, and ends at a signal or a closed pipe", async () => {
  const { node, say } = await serving();
  await say("put a/1 one --json");
  const [watch, head] = [["--list", "--previous"], []].map((options) =>
    startCommand(["watch", "a/", "--endpoints", node.url, ...options]),
  ) as [Subprocess, Subprocess];
  try {
    await until("both watch", () =>
      [watch, head].every(({ stderr }) => stderr.includes("watching")),
    );
    head.stopReading();
    await say("put a/1 two");
    expect((await head.exited).status).toBe(0);
    await node.kill();
    node.start();
    await say("put b other --timeout-ms 60000");
    await say("delete a/1");
    await until("it has seen all", () => watch.stdout.includes("delete"));
    watch.signal("SIGINT");
    expect((await watch.exited).status).toBe(0);
    expect(watch.stdout).toBe("2\tput\ta/1\tone\n3\tput\ta/1\ttwo\tone\n5\tdelete\ta/1\t\ttwo\n");
  } finally {
    await Promise.all([watch.kill(), head.kill()]);
  }
});

test("txn takes JSON as editors save it, and says what is wrong with anything else", async () => {
  const { node, say } = await serving();
  const text = `{"if": [{"key": "ä", "version": 0}],\r
    "then": [{"put": {"key": "ä", "value": {"base64": "/w=="}}}], "else": [{"get": {"key": "ä"}}]}\r\n`;
  const input = Buffer.from(`\uFEFF${text}`, "utf16le");
  const { stdout } = await run(["txn", "--endpoints", node.url], { input });
  expect(stdout).toBe("succeeded\n  stored\nrevision 2\n");
  const path = `${node.dataDir}.json`;
  expect(await say("txn", path)).toMatch(/^2 .*no such file/);
  for (const [content, said] of [
    [`\uFEFF${text}`, /^6 a condition is not met\n {2}found 1 key\n {4}ä\t\$'\\xff'\nrevision 2$/],
    [Buffer.from(text, "latin1"), /^2 .*save it as UTF-8/],
    ['{"if": [],\n}', /^2 .*at line 2/],
    ['{"iff": []}', /^2 .*iff/],
    ["\n", /^2 .*empty/],
  ] as const) {
    await writeFile(path, content);
    expect(await say("txn", path)).toMatch(said);
  }
});

test("txn and delete spare Quorate's own keys, unless they select no others", async () => {
  const { node, say } = await serving();
  for (const key of ["A", "_a", "_quorate/locks/a/1", "z"]) await say("put", key, "x");
  expect(await say("delete _ --prefix")).toContain("deleted 1 key at");
  const input = Buffer.from('{"delete":{"prefix":""}}');
  const { stdout } = await run(["txn", "--endpoints", node.url], { input });
  expect(stdout).toBe("deleted 2 keys\nrevision 7\n");
  expect(await say("delete _quorate/ --prefix")).toContain("deleted 1 key at");
});

test("a backup keeps the revisions and leases of keys, and older reads learn of it", async () => {
  const { node, say } = await serving();
  await say("put a old --json");
  for (const key of ["b", "c", "d"]) await say("put", key, "v".repeat(1024 * 1024));
  await say("put a new --ttl 1d");
  const file = `${node.dataDir}.snap`;
  expect(await say("snapshot save", file)).toContain("4 keys, verified");
  const { stdout } = await runHere(["snapshot", "inspect", file, "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({
    format: 4,
    revision: 6,
    keyCount: 4,
    leaseCount: 1,
  });
  const before = await say("get a --json");
  await node.wipe();
  const place = ["--id", "1", "--cluster", `1=${node.address}`, "--data-dir", node.dataDir];
  await runHere(["snapshot", "restore", file, ...place, "--cluster-id", "second"]);
  node.start(["--cluster-id", "second"]);
  await until("it leads", async () => (await node.status())?.role === "leader");
  expect([await say("get a --json"), await say("get a --revision 2")]).toEqual([
    before,
    expect.stringMatching(/^1 quorate: compacted: the store was restored/),
  ]);
});

test("a group held at format 1 serves plain commands, and says why no others", async () => {
  const { node, say } = await serving("--format-max", "1");
  expect(await say("put a 1")).toMatch(/^0 stored at index/);
  expect(await say("snapshot save", `${node.dataDir}.snap`)).toContain("1 keys, verified");
  const { exit, stderr } = await run(["put", "a", "2", "--if-absent", "--endpoints", node.url]);
  expect([exit.status, stderr]).toEqual([1, expect.stringContaining("format 1")]);
});
