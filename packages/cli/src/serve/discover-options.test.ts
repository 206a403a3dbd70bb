import { at } from "@quorate/core";
import { discoverOptionsIn } from "@quorate/node";
import { Command } from "commander";
import { afterEach, expect, test, vi } from "vitest";
import { addServe } from "./command.ts";
import { settleOptions } from "./discover-options.ts";

afterEach(() => void vi.unstubAllEnvs());

function serveCommand(): Command {
  const program = new Command().exitOverride().configureOutput({ writeErr: () => {} });
  addServe(program, () => {});
  return at(program.commands, 0);
}

function settled(line: string, variables: Record<string, string> = {}): object {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`QUORATE_${name}`, value);
  const command = serveCommand();
  command.parseOptions(line.split(" ").filter(Boolean));
  const forming = settleOptions(command);
  return { ...command.opts(), forming };
}

const fixed = "--id 1 --cluster 1=a:1 --http a:2 --data-dir d";

test("every variable of an instance has a flag, but for the secret", () => {
  const names = new Set<string>();
  discoverOptionsIn((name) => {
    names.add(name);
    return name === "DISCOVER" ? "local" : undefined;
  });
  const flags = serveCommand().options.map(({ long = "" }) => long.replace(/^--(no-)?/, ""));
  const without = [...names].filter(
    (name) => !flags.includes(name.toLowerCase().replaceAll("_", "-")),
  );
  expect(without).toEqual(["SECRET"]);
});

test("a fixed member refuses a backup target, and says how to back up", () => {
  expect(() => settled(fixed, { BACKUP: "/mnt" })).toThrow(/QUORATE_BACKUP.* snapshot save/);
});

test("on a platform, a local server needs a data directory", () => {
  vi.stubEnv("KUBERNETES_SERVICE_HOST", "192.0.2.1").stubEnv("CI", "").stubEnv("NODE_ENV", "");
  expect(() => settled("--discover local")).toThrow("each pod");
  expect(settled("--discover local --data-dir d")).toMatchObject({ dataDir: "d" });
});

test("variables are all that an instance needs", () => {
  const variables = { DISCOVER: "peers:7001", SECRET: " s\r", MAY_FOUND: "0", INSECURE: "1" };
  expect(settled("", { ...variables, CLUSTER_ID: "shop", FORMAT_MAX: "2" })).toMatchObject({
    forming: { discover: "peers:7001", secret: "s", mayFound: false, insecure: true },
    http: { host: "127.0.0.1", port: 8001 },
    dataDir: "quorate-data",
    clusterId: "shop",
    formatMax: 2,
    insecure: true,
  });
});

test("variables say where an instance is, and how it leaves", () => {
  vi.stubEnv("QUORATE_ADVERTISE", "a:1");
  vi.stubEnv("QUORATE_HOST", "h");
  vi.stubEnv("QUORATE_DATA_DIR_LASTS", "1");
  vi.stubEnv("QUORATE_LOSS_WAIT_MS", "6000");
  vi.stubEnv("QUORATE_LEAVE_WAIT_MS", "2000");
  vi.stubEnv("QUORATE_LEAVES_AT_SIGNAL", "0");
  expect(settled("--discover peers:7001")).toMatchObject({
    forming: {
      advertise: "a:1",
      host: "h",
      dataDirLasts: true,
      lossWaitMs: 6000,
      leaveWaitMs: 2000,
      leavesAtSignal: false,
    },
  });
});

test("flags take precedence over variables, even over wrong ones", () => {
  const line =
    "--discover local --expect 2 --no-may-found --no-leaves-at-signal --data-dir-lasts " +
    "--on-loss continue --loss-wait-ms 6000 --listen a:1 --http b:2 --host h " +
    "--backup s3://bucket/shop --backup-interval-ms 5000";
  expect(
    settled(line, { DISCOVER: "x:1", EXPECT: "many", MAY_FOUND: "1", HTTP: "?" }),
  ).toMatchObject({
    forming: {
      ...{
        discover: "local",
        expect: 2,
        mayFound: false,
        leavesAtSignal: false,
        dataDirLasts: true,
      },
      ...{ onLoss: "continue", lossWaitMs: 6000, listen: "a:1", host: "h" },
      ...{ backup: "s3://bucket/shop", backupIntervalMs: 5000 },
    },
    http: { host: "b", port: 2 },
  });
});

test("an instance is told what to ignore, and what to do at a loss, by variables or flags", () => {
  const variables = { DISCOVER: "peers:7001", IGNORE: "127.0.0.2:7001", ON_LOSS: "stop" };
  expect(settled("", variables)).toMatchObject({
    forming: { ignore: "127.0.0.2:7001", onLoss: "stop" },
  });
  expect(settled("--ignore 127.0.0.3:7001 --on-loss auto", variables)).toMatchObject({
    forming: { ignore: "127.0.0.3:7001", onLoss: "auto" },
  });
});

test("a fixed member reads only the variables of its secret, and names those that no flag replaces", () => {
  using print = vi.spyOn(console, "error").mockImplementation(() => {});
  const variables = {
    DISCOVER: "local",
    INSECURE: "1",
    CLUSTER_ID: "shop",
    HTTP: "?",
    SECRET: "s",
  };
  const expected = { forming: undefined, insecure: false, clusterId: "default" };
  expect(settled(`${fixed} --secret-file s`, variables)).toMatchObject(expected);
  expect(print.mock.calls.join()).toContain(
    "ignores QUORATE_CLUSTER_ID, QUORATE_DISCOVER, QUORATE_INSECURE.",
  );
});

test.each([
  ["", {}, "required option '--id <id>' not specified, nor --discover"],
  ["--id 1 --cluster 1=a:1", { HTTP: "a:2" }, "required option '--http <host:port>' not specified"],
  [`${fixed} --zone a`, {}, "--zone needs --discover"],
  [`${fixed} --ignore 127.0.0.2:1`, {}, "--ignore needs --discover"],
  [`${fixed} --no-may-found`, {}, "--no-may-found needs --discover"],
  ["--discover local --learner", {}, "--learner is for fixed members"],
  ["--discover local", { HTTP: "8001" }, "QUORATE_HTTP is invalid"],
  ["--discover local", { ON_LOSS: "go" }, "QUORATE_ON_LOSS must be stop, auto or continue"],
  ["--discover local", { SECRET: "a", SECRET_FILE: "b" }, "not both"],
])("serve refuses %j with %j", (line, variables, message) => {
  expect(() => settled(line, variables)).toThrow(message);
});
