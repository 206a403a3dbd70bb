/** The flags that have an effect, each with what it takes and its meaning. A switch takes nothing. */
export const usedFlags = {
  name: "<name> the name of this member (default: default)",
  "data-dir": "<dir> where it keeps its log (default: NAME.etcd)",
  "listen-client-urls": "<urls> where it listens for clients (default: http://localhost:2379)",
  "listen-client-http-urls": "<urls> more of these",
  "advertise-client-urls": "<urls> where clients reach it",
  "listen-metrics-urls": "<urls> where it serves only /metrics and /health",
  "listen-peer-urls": "<url> where it listens for peers (default: http://localhost:2380)",
  "initial-advertise-peer-urls": "<urls> where peers reach it",
  "initial-cluster": "<name=url,...> the first members (default: only this one)",
  "initial-cluster-state": "<state> new, or existing after etcdctl member add (default: new)",
  "initial-cluster-token": "<text> makes the ids of a new cluster (default: etcd-cluster)",
  "strict-reconfig-check": "refuse changes of members that endanger a majority (default: on)",
  "max-learners": "<count> how many learners there may be (default: 1)",
  "heartbeat-interval": "<ms> the time between two heartbeats (default: 100)",
  "election-timeout": "<ms> the time without a leader before an election (default: 1000)",
  "snapshot-count": "<count> take a snapshot after this many entries (default: 100000)",
  "snapshot-catchup-entries": "<count> entries to keep from before a snapshot (default: 5000)",
  "quota-backend-bytes": "<bytes> raise the alarm NOSPACE beyond this size (default: 2 GiB)",
  "max-txn-ops": "<count> operations in a transaction (default, and at most: 128)",
  "max-request-bytes": "<bytes> the size of a request (default: 1572864)",
  "max-concurrent-streams": "<count> calls at once on one connection",
  "auto-compaction-mode": "<mode> periodic or revision (default: periodic)",
  "auto-compaction-retention": "<amount> history to keep: 30m, hours, or revisions (default: all)",
  "watch-progress-notify-interval": "<duration> how often to notify idle watches (default: 10m)",
  "auth-token": "<kind> simple, or jwt,priv-key=FILE,sign-method=RS256,... (default: simple)",
  "auth-token-ttl": "<seconds> how long a simple token lasts (default: 300)",
  "bcrypt-cost": "<cost> of hashing passwords (default: 10)",
  "cert-file": "<file> the certificate for https URLs of clients",
  "key-file": "<file> its private key",
  "trusted-ca-file": "<file> accept only clients with a certificate from these authorities",
  "client-cert-auth": "and take its common name for a user",
  "auto-tls": "without --cert-file, make up a certificate that clients cannot verify",
  "peer-cert-file": "<file> the certificate for https URLs of peers",
  "peer-key-file": "<file> its private key",
  "peer-trusted-ca-file": "<file> accept only peers with a certificate from these authorities",
  "peer-cert-allowed-cn": "<names> and with one of these common names",
  "peer-cert-allowed-hostname": "<hosts> or for one of these hosts",
  "peer-auto-tls": "without --peer-cert-file, encrypt, but trust any peer",
  "tls-min-version": "<version> TLS1.2 or TLS1.3 (default: TLS1.2)",
  "cipher-suites": "<names> the only ones for TLS 1.2, by the names that etcd takes",
  cors: "<origins> the web pages that may call this member, or * (default: none)",
  "host-whitelist": "<hosts> further names for it in plain HTTP requests to the loopback, or *",
  "log-level": "<level> debug, info, warn, error, panic or fatal (default: info)",
  "log-format": "<format> json or console (default: json)",
  "log-outputs": "<outputs> stderr, stdout or files (default: stderr)",
  "config-file": "<file> take all settings from this YAML file, and none from elsewhere",
  import: "<file|dir> not in etcd: found the cluster with a snapshot or data directory of etcd",
  http: "<host:port> not in etcd: serve Quorate's HTTP interface and dashboard there too",
  version: "print the version",
  help: "print this",
} as const;

/** The name of a flag that has an effect. */
export type FlagName = keyof typeof usedFlags;

const words = (text: string): string[] => text.trim().split(/\s+/);

/** Switches that tune what Quorate does not have, or ask for what it does anyway. */
const idleSwitches = words(`
  initial-election-tick-advance pre-vote memory-mlock socket-reuse-port socket-reuse-address
  enable-grpc-gateway enable-pprof enable-log-rotation enable-distributed-tracing debug
  peer-client-cert-auth peer-skip-client-san-verification unsafe-no-fsync initial-corrupt-check
  compact-hash-check-enabled enable-lease-checkpoint enable-lease-checkpoint-persist
  txn-mode-write-with-shared-buffer stop-grpc-service-on-defrag
  discovery-insecure-transport discovery-insecure-skip-tls-verify`);

/**
 * The flags of etcd that take a value, and that tune what Quorate does not have or ask for what it
 * does anyway.
 */
const idleFlags = words(`
  max-snapshots max-wals backend-bbolt-freelist-type backend-batch-interval backend-batch-limit
  grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout raft-read-timeout
  raft-write-timeout feature-gates v2-deprecation self-signed-cert-validity metrics logger
  log-package-levels log-rotation-config-json warning-unary-request-duration warning-apply-duration
  distributed-tracing-address distributed-tracing-service-name distributed-tracing-instance-id
  distributed-tracing-sampling-rate corrupt-check-time compact-hash-check-time compaction-batch-limit
  compaction-sleep-interval bootstrap-defrag-threshold-megabytes downgrade-check-time
  discovery-token discovery-dial-timeout discovery-request-timeout discovery-keepalive-time
  discovery-keepalive-timeout discovery-cert discovery-key discovery-cacert discovery-user
  discovery-password discovery-fallback discovery-proxy discovery-srv-name proxy-failure-wait
  proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout
  client-cert-file client-key-file`);

/** A flag that cannot be obeyed, and must not be ignored. */
interface Refusal {
  /** What to do instead. */
  readonly reason: string;
  /** The values with which it asks for nothing. An empty one never does. */
  readonly harmless?: readonly string[];
  readonly isSwitch?: true;
}

const discovery = { reason: "there is no discovery: name the members in --initial-cluster" };
const noV2 = "there is no API of version 2";
const noList = { reason: "lists of revoked certificates are not read: replace the authority" };
const oneCertificate = { reason: "use one certificate for both directions, in --peer-cert-file" };

/** The flags that would change the meaning of a member, or weaken it, if they were ignored. */
export const refusedFlags: ReadonlyMap<string, Refusal> = new Map<string, Refusal>([
  ["discovery", discovery],
  ["discovery-srv", discovery],
  ["discovery-endpoints", discovery],
  ["wal-dir", { reason: "the log is all that a member stores: put --data-dir on that disk" }],
  [
    "force-new-cluster",
    { reason: "use quorate recover, which shows what may be lost", isSwitch: true },
  ],
  ["enable-v2", { reason: noV2, isSwitch: true }],
  ["enable-v2v3", { reason: noV2 }],
  ["proxy", { reason: noV2, harmless: ["off"] }],
  ["client-crl-file", noList],
  ["peer-crl-file", noList],
  ["peer-client-cert-file", oneCertificate],
  ["peer-client-key-file", oneCertificate],
  [
    "client-cert-allowed-hostname",
    { reason: "trust an authority that signs only for those clients, or control access by users" },
  ],
  ["tls-max-version", { reason: "TLS 1.3 cannot be turned off", harmless: ["TLS1.3"] }],
]);

/** The name that a flag has today: many were called experimental at first. */
export function presentName(name: string): string {
  return name.replace(/^experimental-/, "").replace("catch-up", "catchup");
}

/** Whether the flag `name` takes a value; undefined if no etcd from 3.4 to 3.6 has it. */
export function kindOf(name: string): "switch" | "value" | undefined {
  if (isUsed(name)) return usedFlags[name].startsWith("<") ? "value" : "switch";
  const refusal = refusedFlags.get(name);
  if (refusal?.isSwitch === true || idleSwitches.includes(name)) return "switch";
  return refusal !== undefined || idleFlags.includes(name) ? "value" : undefined;
}

/** Whether the flag `name` has an effect. */
export function isUsed(name: string): name is FlagName {
  return Object.hasOwn(usedFlags, name);
}
