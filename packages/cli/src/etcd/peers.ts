import { shown } from "@quorate/core";
import type { Logger } from "pino";
import type { EtcdFounder } from "@quorate/etcd";
import { addressOfPeerUrl, memberIdOf } from "@quorate/etcd/internal";
import type { PeerTlsOptions } from "@quorate/node";
import { changeLogger } from "../serve/security.ts";
import { unusable } from "./raw-settings.ts";
import { everybodysCertificate } from "./self-signed.ts";
import type { Values } from "./values.ts";

const defaultUrl = "http://localhost:2380";

/** How a member meets its peers. */
export interface PeerSettings {
  readonly name: string;
  /** `HOST:PORT`. */
  readonly listen: string;
  /** In order; undefined unless a flag names them. */
  readonly advertised: readonly string[] | undefined;
  /** The members in `--initial-cluster`, with the ids that they have if they found a cluster. */
  readonly named: readonly EtcdFounder[];
  readonly isNew: boolean;
  readonly tls: PeerTlsOptions | undefined;
}

/** Throws `CommandError`. */
export function peerSettingsOf(
  values: Values,
  log: Pick<Logger, "info" | "warn" | "error">,
): PeerSettings {
  const name = values.text("name") ?? "default";
  const advertised = values.list("initial-advertise-peer-urls")?.sort();
  for (const url of advertised ?? []) addressOf(url, "--initial-advertise-peer-urls");
  const urls = values.list("listen-peer-urls") ?? [defaultUrl];
  const url = urls.find((one) => one === advertised?.[0]) ?? urls[0] ?? defaultUrl;
  if (urls.length > 1) log.warn(`a member listens for peers at one URL: this one at ${url}`);
  const cluster =
    values.list("initial-cluster") ?? (advertised ?? [defaultUrl]).map((one) => `${name}=${one}`);
  return {
    name,
    listen: addressOf(url.replace("//:", "//0.0.0.0:"), "--listen-peer-urls"),
    advertised,
    named: namedIn(cluster, values.text("initial-cluster-token") ?? "etcd-cluster"),
    isNew: values.choice("initial-cluster-state", ["new", "existing"]) !== "existing",
    tls: url.startsWith("https:") ? tlsOf(values, log) : withoutTls(values, url, log),
  };
}

/** The `HOST:PORT` in the URL of a peer. Throws `CommandError`, which names `flag`. */
export function addressOf(url: string = defaultUrl, flag = "--initial-cluster"): string {
  const address = addressOfPeerUrl(url);
  if (address !== undefined) return address;
  throw unusable(`${flag}: ${shown(url)} must be http://HOST:PORT or https://HOST:PORT`);
}

/** This member among those in `--initial-cluster`. Throws `CommandError` if the flags do not fit. */
export function ownOf({
  name,
  named,
  advertised = [defaultUrl],
  isNew,
}: PeerSettings): EtcdFounder {
  const own = named.find((member) => member.name === name);
  if (own === undefined) {
    throw unusable(`couldn't find local name ${shown(name)} in the initial cluster configuration`);
  }
  // Hosts may differ: one may be a name for the other.
  const portsOf = (urls: readonly string[]): string =>
    String(urls.map((url) => url.replace(/\/\/.*:/, "")).sort());
  if (!isNew || portsOf(own.peerUrls) === portsOf(advertised)) return own;
  throw unusable(
    `--initial-cluster has ${name} at ${own.peerUrls.join(",")}, but --initial-advertise-peer-urls is ` +
      `${advertised.join(",")}: make them the same`,
  );
}

function namedIn(pairs: readonly string[], token: string): EtcdFounder[] {
  const urlsByName = new Map<string, string[]>();
  for (const pair of pairs) {
    const [, name = "", url] = /^([^=]*?)\s*=\s*(.*)$/s.exec(pair) ?? [];
    if (url === undefined) throw unusable(`--initial-cluster: ${shown(pair)} must be NAME=URL`);
    addressOf(url);
    if ([...urlsByName.values()].flat().includes(url)) {
      throw unusable(`--initial-cluster has ${url} twice`);
    }
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url].sort());
  }
  return [...urlsByName].map(([name, peerUrls]) => ({
    id: memberIdOf(peerUrls, token),
    name,
    peerUrls,
  }));
}

/** The certificates of etcd's peers name hosts, not nodes: each may speak for any member. */
function tlsOf(values: Values, log: Pick<Logger, "info" | "warn" | "error">): PeerTlsOptions {
  const cert = values.text("peer-cert-file");
  const key = values.text("peer-key-file");
  const ca = values.text("peer-trusted-ca-file");
  const checks = {
    versionMin: tlsVersionOf(values),
    verifyNode: false,
    commonNames: values.list("peer-cert-allowed-cn"),
    hosts: values.list("peer-cert-allowed-hostname"),
  };
  const isStrict = (cert ?? key ?? ca ?? checks.commonNames ?? checks.hosts) !== undefined;
  if (
    values.isOn("peer-auto-tls") === true &&
    !isStrict &&
    values.isOn("peer-client-cert-auth") !== true
  ) {
    log.warn(
      "--peer-auto-tls encrypts, but anyone who can reach this member can pretend to be a peer",
    );
    const shared = everybodysCertificate();
    return { ...checks, ...shared, ca: shared.cert };
  }
  if (cert === undefined || key === undefined || ca === undefined) {
    throw unusable(
      "https for peers needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file",
    );
  }
  return {
    ca: { file: ca },
    cert: { file: cert },
    key: { file: key },
    ...checks,
    onChange: changeLogger(log, "peers"),
  };
}

function withoutTls(values: Values, url: string, log: Pick<Logger, "warn">): undefined {
  if (
    values.text("peer-cert-file") !== undefined ||
    values.isOn("peer-client-cert-auth") === true
  ) {
    log.warn(`peers need no certificate at ${url}: for that, its scheme must be https`);
  }
  return undefined;
}

/** The oldest version of TLS that is accepted. */
export function tlsVersionOf(values: Values): "TLSv1.2" | "TLSv1.3" {
  return values.choice("tls-min-version", ["TLS1.2", "TLS1.3"]) === "TLS1.3"
    ? "TLSv1.3"
    : "TLSv1.2";
}
