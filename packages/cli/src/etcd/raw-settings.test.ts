import { expect, test } from "vitest";
import { parseConfig, withConfigFile } from "./config-file.ts";
import { parseFlags, withVariables } from "./raw-settings.ts";
import { Values } from "./values.ts";

const flagsOf = (line: string): object => Object.fromEntries(parseFlags(line.split(" ")));
const configOf = (bytes: Uint8Array): object =>
  Object.fromEntries(parseConfig(bytes, "etcd.yml").values);

test("parseFlags takes one dash or two, a space or an equals sign, and the last of two", () => {
  const line =
    "--name a -name b --initial-cluster=b=http://b:1 -client-cert-auth --strict-reconfig-check=false " +
    "--quota-backend-bytes -1 --experimental-watch-progress-notify-interval=5s --wal-dir= --";
  expect(flagsOf(line)).toEqual({
    name: "b",
    "initial-cluster": "b=http://b:1",
    "client-cert-auth": "true",
    "strict-reconfig-check": "false",
    "quota-backend-bytes": "-1",
    "watch-progress-notify-interval": "5s",
    "wal-dir": "",
  });
});

test("parseFlags knows every flag that scripts and harnesses commonly pass", () => {
  const names = `name data-dir listen-client-urls advertise-client-urls listen-peer-urls
    initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token heartbeat-interval
    election-timeout snapshot-count quota-backend-bytes max-txn-ops max-request-bytes auto-compaction-mode
    auto-compaction-retention auth-token auth-token-ttl cert-file key-file trusted-ca-file client-cert-auth
    peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth strict-reconfig-check
    unsafe-no-fsync watch-progress-notify-interval logger log-level max-concurrent-streams listen-metrics-urls
    version`.split(/\s+/);
  const flags = parseFlags(names.map((name) => `--${name}=1`));
  expect([...flags.keys()]).toEqual(names);
  expect(new Values(flags).text("name")).toBe("1");
});

test("withVariables adds those of flags, lists the others, and refuses one that contradicts its flag", () => {
  const flags = parseFlags(["--name=a"]);
  const variables = {
    ETCD_DATA_DIR: "d",
    ETCD_NAME: "a",
    ETCD_CORS: "",
    ETCD_VERSION: "3",
    HOME: "h",
  };
  const { values, unknown } = withVariables(flags, variables);
  expect([Object.fromEntries(values), unknown]).toEqual([
    { name: "a", "data-dir": "d" },
    ["ETCD_VERSION"],
  ]);
  expect(() => withVariables(flags, { ETCD_NAME: "b" })).toThrow("ETCD_NAME contradicts --name");
});

const config = `# A member.
name: 007
data-dir:
initial-cluster: >-
  a=https://a:2380,
  b=https://b:2380
log-outputs: [stderr, "é.log"]
strict-reconfig-check: no
discovery-config:
client-transport-security:
  client-cert-auth: yes
  key-file: ~
peer-transport-security:
  cert-file: peer.pem
  allowed-cn:
    - peer
`;

test.each<[string, Uint8Array]>([
  ["UTF-8", Buffer.from(config)],
  ["a byte order mark and CRLF", Buffer.from(`\uFEFF${config.replaceAll("\n", "\r\n")}`)],
  ["UTF-16", Buffer.from(`\uFEFF${config}`, "utf16le")],
  ["big-endian UTF-16", Buffer.from(`\uFEFF${config}`, "utf16le").swap16()],
])("parseConfig reads etcd's file with %s", (_, bytes) => {
  expect(configOf(bytes)).toEqual({
    name: "007",
    "initial-cluster": "a=https://a:2380, b=https://b:2380",
    "log-outputs": "stderr,é.log",
    "strict-reconfig-check": "false",
    "client-cert-auth": "true",
    "peer-cert-file": "peer.pem",
    "peer-cert-allowed-cn": "peer",
  });
});

test.each([
  ["name: a\n\tdata-dir: b", /etcd\.yml is not YAML: .* line 2/],
  ["ETCD_NAME=a", 'must consist of lines such as "name: infra1"'],
  ["etcd:\n  name: a", "has no setting of etcd: it has etcd"],
  ["name: {a: b}", "name must be a value"],
])("parseConfig refuses %j", (text, message) => {
  expect(() => configOf(Buffer.from(text))).toThrow(message);
});

test("a configuration file that is missing is named", () => {
  expect(() => withConfigFile(new Map(), "nowhere/etcd.yml")).toThrow(
    "cannot read the configuration file nowhere/etcd.yml: ENOENT",
  );
});
