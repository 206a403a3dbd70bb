import { expect, test } from "vitest";
import { listenersOf } from "./clients.ts";
import { parseFlags } from "./raw-settings.ts";
import { Values } from "./values.ts";

function planOf(line: string) {
  const warnings: string[] = [];
  const note = (text: unknown): void => void warnings.push(String(text));
  const log = { info: note, warn: note, error: note };
  return { ...listenersOf(new Values(parseFlags(line.split(" "))), 1000, log), warnings };
}

const secure =
  "--listen-client-urls=https://:1,http://localhost:2 --advertise-client-urls=https://a:1";

test("listenersOf has the defaults of etcd", () => {
  const { etcd, http, warnings } = planOf("--name=a");
  expect([http, warnings]).toEqual([undefined, []]);
  expect(etcd).toMatchObject({
    listen: ["http://127.0.0.1:2379"],
    member: { clientUrls: ["http://localhost:2379"] },
    tls: undefined,
    retention: undefined,
  });
});

test.each<[string, object]>([
  ["--auto-compaction-retention=2", { retention: { ms: 7_200_000 } }],
  ["--auto-compaction-retention=1h0.5m", { retention: { ms: 3_630_000 } }],
  [
    "--auto-compaction-mode=revision --auto-compaction-retention=9",
    { retention: { revisionCount: 9 } },
  ],
  ["--quota-backend-bytes=0", { quotaBytes: undefined }],
  ["--quota-backend-bytes=-1", { quotaBytes: Infinity }],
  ["--quota-backend-bytes=8589934592", { quotaBytes: 2 ** 33 }],
  [
    "--max-txn-ops=5 --max-request-bytes=9",
    { limits: { operationCountMax: 5, requestBytesMax: 9 } },
  ],
  ["--max-concurrent-streams=4294967295", { limits: { streamCountMax: 2 ** 31 - 1 } }],
  ["--watch-progress-notify-interval=5000000000", { limits: { progressMs: 5000 } }],
  ["--auth-token-ttl=2 --bcrypt-cost=5", { auth: { tokenTtlMs: 2000, bcryptCost: 5 } }],
  [
    "--strict-reconfig-check=0 --max-learners=3",
    { member: { isStrict: false, learnerCountMax: 3 } },
  ],
])("listenersOf understands %s", (line, expected) => {
  expect(planOf(line).etcd).toMatchObject(expected);
});

test("listenersOf secures the HTTP interface as it does https URLs, and warns of plain ones", () => {
  const files = "--cert-file=c --key-file=k --trusted-ca-file=t --client-cert-auth";
  const { etcd, http, warnings } = planOf(`${secure} ${files} --http=0.0.0.0:3`);
  expect(etcd.listen).toEqual(["https://0.0.0.0:1", "http://127.0.0.1:2"]);
  expect(etcd.tls).toMatchObject({ ca: { file: "t" }, commonNameIsUser: true });
  expect(http?.tls).toBe(etcd.tls);
  expect(warnings.join()).toContain("clients need no certificate at http://localhost:2");
});
