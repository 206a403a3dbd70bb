import { expect, onTestFinished, test, vi } from "vitest";
import { discoverOptionsIn } from "../forming/variables.ts";
import { unknownVariables, prepareVariables } from "./variables.ts";

test.each([
  ["1", true],
  ["true", true],
  ["True", true],
  ["0", false],
  ["false", false],
  ["FALSE", false],
])("a variable that is on or off may be %s", (text, isOn) => {
  const flags = ["INSECURE", "MAY_FOUND", "DATA_DIR_LASTS", "LEAVES_AT_SIGNAL"];
  expect(
    discoverOptionsIn((name) => (flags.includes(name) ? text : undefined), "local"),
  ).toMatchObject({ insecure: isOn, mayFound: isOn, dataDirLasts: isOn, leavesAtSignal: isOn });
});

test.each([
  ["QUORATE_DISCOVERY", "QUORATE_DISCOVER"],
  ["QUORATE_DATADIR", "QUORATE_DATA_DIR"],
  ["QUORATE_SECERT", "QUORATE_SECRET"],
  ["QUORATE_ENDPOINT", "QUORATE_ENDPOINTS"],
  ["QUORATE_TLS_CERT", "QUORATE_PEER_TLS_CERT"],
  ["QUORATE_HTTP_PORT", "QUORATE_HTTP"],
])("%s is unknown, and nearest to %s", (name, nearest) => {
  expect(unknownVariables({ [name]: "7001" })).toEqual([
    `the variable ${name} is unknown, and has no effect. The nearest known one is ${nearest}`,
  ]);
});

test("a value that has slipped into the name of a variable is not shown", () => {
  expect(unknownVariables({ "QUORATE_SECRET: c2VjcmV0": "=" })).toEqual([
    "the variable QUORATE_SECRET… is unknown, and has no effect. The nearest known one is QUORATE_SECRET",
  ]);
});

test("no warning is given for what Quorate, Kubernetes or Docker has set, or what is empty", () => {
  const variables = {
    PATH: "/bin",
    QUORATE_TOKEN: "t",
    QUORATE_FENCE: "7",
    QUORATE_LOCK: "backup",
    QUORATE_LEAD: "backup",
    QUORATE_UNUSED: "",
    QUORATE_SERVICE_HOST: "10.0.0.1",
    QUORATE_SERVICE_PORT: "7001",
    QUORATE_SERVICE_PORT_PEERS: "7001",
    QUORATE_PORT: "tcp://10.0.0.1:7001",
    QUORATE_PORT_7001_TCP: "tcp://10.0.0.1:7001",
    QUORATE_PORT_7001_TCP_ADDR: "10.0.0.1",
    QUORATE_PEERS_SERVICE_HOST: "10.0.0.2",
    QUORATE_PEERS_PORT: "tcp://10.0.0.2:7001",
    QUORATE_PEERS_PORT_7001_TCP_PROTO: "tcp",
    QUORATE_NAME: "/web/quorate",
    QUORATE_ENV_NODE_VERSION: "22",
  };
  expect(unknownVariables(variables)).toEqual([]);
});

test("a process prints each warning once", () => {
  const print = vi.spyOn(console, "error").mockImplementation(() => {});
  vi.stubEnv("QUORATE_ZONES", "east");
  onTestFinished(() => {
    print.mockRestore();
    vi.unstubAllEnvs();
  });
  prepareVariables();
  prepareVariables();
  expect(print.mock.calls.filter((words) => words.join().includes("QUORATE_ZONES"))).toHaveLength(
    1,
  );
});
