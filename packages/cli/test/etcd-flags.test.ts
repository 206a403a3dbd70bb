import { expect, test } from "vitest";
import { cipherListOf } from "../src/etcd/cipher-suites.ts";
import { listenersOf } from "../src/etcd/clients.ts";
import { ownOf, peerSettingsOf } from "../src/etcd/peers.ts";
import { parseFlags, withVariables } from "../src/etcd/raw-settings.ts";
import { Values } from "../src/etcd/values.ts";
import { refuseClientExposure, type SecuritySettings } from "../src/serve/security.ts";
import { CommandError } from "../src/shell/exit-status.ts";
import { runHere } from "./run-here.ts";

/** The exit status and the message with which a member refuses `line`, before it touches anything. */
function refusalOf(line: string): string {
  const ignore = (): void => {};
  const log = { info: ignore, warn: ignore, error: ignore };
  try {
    const values = new Values(withVariables(parseFlags(line.split(" ")), {}).values);
    cipherListOf(values);
    ownOf(peerSettingsOf(values, log));
    listenersOf(values, 1000, log);
    return "accepted";
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return `${error.status} ${error.message}`;
  }
}

const https = "--listen-client-urls=https://a:1 --advertise-client-urls=https://a:1";

test.each([
  ["--frob", "2 flag provided but not defined: -frob"],
  ["--name", "2 flag needs an argument: -name"],
  ["--max-learners=many", '2 invalid value "many" for flag -max-learners'],
  ["--auto-compaction-retention=1d", "2 invalid value"],
  ["--initial-cluster-state=old", "2 invalid value"],
  ["--client-cert-auth false", '1 "false" is not a valid flag: write --switch=false'],
  ["--force-new-cluster", "1 --force-new-cluster is not supported: use quorate recover"],
  ["--client-crl-file=revoked", "1 --client-crl-file is not supported"],
  ["--experimental-enable-v2v3=/v2", "1 --enable-v2v3 is not supported"],
  ["--force-new-cluster=false --proxy=off --discovery= --max-wals=5 --pre-vote", "accepted"],
  ["--listen-client-urls=http://a:1", "1 --advertise-client-urls is required"],
  ["--cipher-suites=AES128-SHA", '1 --cipher-suites: "AES128-SHA" is unknown'],
  ["--listen-peer-urls=a:1", '1 --listen-peer-urls: "a:1" must be http://HOST:PORT'],
  ["--listen-peer-urls=https://a:1", "1 https for peers needs --peer-cert-file"],
  ["--listen-peer-urls=https://a:1 --peer-auto-tls --peer-client-cert-auth", "1 https for peers"],
  [`--listen-peer-urls=https://a:1 --peer-auto-tls ${https} --auto-tls`, "accepted"],
  [https, "1 https for clients needs --cert-file"],
  [`${https} --cert-file=c --key-file=k --client-cert-auth`, "1 --client-cert-auth needs"],
  [`${https} --cert-file=c --key-file=k --http=0.0.0.0:1`, "1 --http: anyone who can reach"],
  ["--initial-cluster=a=http://a:2380", `1 couldn't find local name "default"`],
  ["--initial-cluster=default=http://a:1", "1 --initial-cluster has default at http://a:1, but"],
  ["--initial-cluster=a=http://a:1,b=http://a:1", "1 --initial-cluster has http://a:1 twice"],
])("quorate etcd %s: %s", (line, expected) => {
  expect(refusalOf(line).slice(0, expected.length)).toBe(expected);
});

test("quorate etcd says its version as etcd does, and lists its flags", async () => {
  expect((await runHere(["etcd", "--version"])).stdout).toMatch(/^etcd Version: 3\.6\.\d+\n/);
  expect((await runHere(["etcd", "-h"])).stdout).toContain("  --data-dir <dir>\n");
});

test("serve refuses --etcd beside tokens, and open to others unless they need certificates", () => {
  const near = { host: "127.0.0.1", port: 1 };
  const check = (settings: Partial<SecuritySettings>, host: string) => (): void =>
    refuseClientExposure(settings as SecuritySettings, {
      http: near,
      etcd: { host, port: 2 },
    });
  expect(check({ tokenFile: "t", insecure: true }, near.host)).toThrow("a way around --token-file");
  expect(check({ tlsCert: "c" }, "0.0.0.0")).toThrow("to protect --etcd, give --tls-ca");
  expect(check({ tlsCa: "a" }, "0.0.0.0")).not.toThrow();
  expect(check({ insecure: true }, "0.0.0.0")).not.toThrow();
});
