import { shown } from "@quorate/core";
import type { EtcdRetention, EtcdTlsOptions } from "@quorate/etcd";
import { isLoopback, parseAddress } from "@quorate/node";
import { operationCountMax } from "@quorate/store";
import type { Logger } from "pino";
import { connectionLimit, etcdConnectionLimit } from "../serve/connection-limit.ts";
import type { NodePlan } from "../serve/node.ts";
import { changeLogger } from "../serve/security.ts";
import type { FlagName } from "./flags.ts";
import { tlsVersionOf } from "./peers.ts";
import { unusable } from "./raw-settings.ts";
import { newSelfSigned } from "./self-signed.ts";
import type { Values } from "./values.ts";

const defaultUrl = "http://localhost:2379";
const limitMax = 2 ** 31 - 1;

type Log = Pick<Logger, "info" | "warn" | "error">;

/** The listeners of a member. Throws `CommandError`, or `invalid_options`. */
export function listenersOf(
  values: Values,
  electionMs: number,
  log: Log,
): Pick<NodePlan, "http"> & { readonly etcd: NonNullable<NodePlan["etcd"]> } {
  const given = urlsOf(values, "listen-client-urls");
  const listenHttp = urlsOf(values, "listen-client-http-urls") ?? [];
  const listen = [...(given ?? [defaultUrl]), ...listenHttp];
  const listenMetrics = urlsOf(values, "listen-metrics-urls") ?? [];
  const isSecure = (url: string): boolean => /^(https|unixs):/.test(url);
  const tls = [...listen, ...listenMetrics].some(isSecure) ? tlsOf(values, log) : undefined;
  if (values.text("cert-file") !== undefined || values.isOn("client-cert-auth") === true) {
    for (const url of listen.filter((one) => !isSecure(one))) {
      log.warn(`clients need no certificate at ${url}: for that, its scheme must be https`);
    }
  }
  const http = httpOf(values, listen.some(isSecure) ? tls : undefined, log);
  const quotaBytes = values.whole("quota-backend-bytes", -Infinity) || undefined;
  const etcd = {
    listen: boundOf(listen),
    listenMetrics: boundOf(listenMetrics),
    urlsByFlag: {
      "--listen-client-urls": given ?? [defaultUrl],
      "--listen-client-http-urls": listenHttp,
      "--listen-metrics-urls": listenMetrics,
    },
    tls,
    // As in etcd, the URLs and the flags for certificates alone say who may connect.
    insecure: true,
    origins: values.list("cors"),
    hostNames: values.list("host-whitelist"),
    limits: {
      ...limitsOf(values, log),
      electionMs,
      connectionCountMax: etcdConnectionLimit(http?.connectionCountMax),
    },
    member: {
      clientUrls:
        urlsOf(values, "advertise-client-urls")?.sort() ??
        advertisedByDefault(given ?? [defaultUrl], log),
      isStrict: values.isOn("strict-reconfig-check"),
      learnerCountMax: values.whole("max-learners"),
    },
    auth: {
      token: values.text("auth-token"),
      tokenTtlMs: 1000 * (values.whole("auth-token-ttl") || 300),
      bcryptCost: values.whole("bcrypt-cost"),
    },
    quotaBytes: quotaBytes !== undefined && quotaBytes < 0 ? Infinity : quotaBytes,
    retention: retentionOf(values),
  };
  return { http, etcd };
}

function urlsOf(values: Values, name: FlagName): string[] | undefined {
  return values.list(name)?.map((url) => {
    if (/^(https?:\/\/[^/]*:\d+|unixs?:.+)$/.test(url)) return url.replace("//:", "//0.0.0.0:");
    throw unusable(
      `--${name}: ${shown(url)} must be http://HOST:PORT, https://HOST:PORT or unix://PATH`,
    );
  });
}

/** As in etcd. A member that listens on all addresses is left to name its own host. */
function advertisedByDefault(listen: readonly string[], log: Log): string[] | undefined {
  if (listen[0]?.includes("//0.0.0.0:") === true) return undefined;
  if (
    !listen.some((url) => /^http:\/\/(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::\]):2379$/.test(url))
  ) {
    log.warn(
      `clients are told ${defaultUrl}, where this member does not listen: set advertise-client-urls`,
    );
  }
  return [defaultUrl];
}

/** As etcd does, a member takes `localhost` for 127.0.0.1, which is where etcdctl looks. */
function boundOf(urls: readonly string[]): string[] {
  return [
    ...new Set(
      urls.map((url) => url.replace(/^(?<scheme>https?:\/\/)localhost:/, "$<scheme>127.0.0.1:")),
    ),
  ];
}

function tlsOf(values: Values, log: Log): EtcdTlsOptions {
  const cert = values.text("cert-file");
  const key = values.text("key-file");
  const ca = values.text("trusted-ca-file");
  const commonNameIsUser = values.isOn("client-cert-auth") === true;
  const isMadeUp = (cert ?? key) === undefined && values.isOn("auto-tls") === true;
  const files =
    cert === undefined || key === undefined
      ? undefined
      : { cert: { file: cert }, key: { file: key } };
  const own = isMadeUp ? newSelfSigned() : files;
  if (own === undefined) {
    throw unusable("https for clients needs --cert-file and --key-file, or --auto-tls");
  }
  if (commonNameIsUser && ca === undefined) {
    throw unusable("--client-cert-auth needs --trusted-ca-file");
  }
  return {
    ca: ca === undefined ? undefined : { file: ca },
    ...own,
    versionMin: tlsVersionOf(values),
    commonNameIsUser,
    onChange: changeLogger(log, "clients"),
  };
}

/** The HTTP interface is secured as the https URLs are. No script expects it, so it is never open to all. */
function httpOf(values: Values, tls: EtcdTlsOptions | undefined, log: Log): NodePlan["http"] {
  const text = values.text("http");
  if (text === undefined) return undefined;
  const address = parseAddress(text);
  if (!isLoopback(address.host) && tls?.ca === undefined) {
    throw unusable(
      `--http: anyone who can reach ${address.host} could read and write: use a loopback address, or ` +
        "https URLs for clients with --trusted-ca-file",
    );
  }
  return { address, tls, connectionCountMax: connectionLimit(1024, log) };
}

function limitsOf(values: Values, log: Log): NonNullable<NodePlan["etcd"]>["limits"] {
  const capped = (value: number | undefined): number | undefined =>
    value === undefined || value === 0 ? undefined : Math.min(value, limitMax);
  const operationCount = values.whole("max-txn-ops", 1) ?? operationCountMax;
  if (operationCount > operationCountMax) {
    log.warn(
      `--max-txn-ops: transactions with more than ${operationCountMax} operations are refused`,
    );
  }
  return {
    operationCountMax: Math.min(operationCount, operationCountMax),
    requestBytesMax: capped(values.whole("max-request-bytes", 1)),
    streamCountMax: capped(values.whole("max-concurrent-streams")),
    // In a configuration file, etcd counts in nanoseconds.
    progressMs: capped(values.duration("watch-progress-notify-interval", 1e-6)),
  };
}

function retentionOf(values: Values): EtcdRetention | undefined {
  if (values.choice("auto-compaction-mode", ["periodic", "revision"]) === "revision") {
    const revisionCount = values.whole("auto-compaction-retention") ?? 0;
    return revisionCount === 0 ? undefined : { revisionCount };
  }
  const ms = values.duration("auto-compaction-retention", 3_600_000) ?? 0;
  return ms === 0 ? undefined : { ms };
}
