import { readFileSync } from "node:fs";
import { isIP } from "node:net";

/**
 * Returns the name by which a service that is discovered at `host` is known, or undefined if `host` is no
 * such name. On Kubernetes, every spelling of a service's name gives `SERVICE.NAMESPACE`, since two
 * deployments of one chart differ only in their namespaces. `resolverText` is that of `/etc/resolv.conf`.
 */
export function serviceNameOf(
  host: string,
  resolverText: () => string = readResolverText,
): string | undefined {
  const name = host.toLowerCase().replace(/\.$/, "");
  if (isIP(name) !== 0 || name === "localhost") return undefined;
  const service = name.replace(/^(_[^.]*\.)+/, "").replace(/^(.+\.[^.]+)\.svc(\..*)?$/, "$1");
  if (service.includes(".")) return service;
  const namespace = namespaceIn(resolverText());
  return namespace === undefined ? service : `${service}.${namespace}`;
}

/** Whether a result of `serviceNameOf` is `SERVICE.NAMESPACE` on Kubernetes. A pod's name has more parts. */
export function isKubernetesService(
  name: string,
  resolverText: () => string = readResolverText,
): boolean {
  return name.split(".").length === 2 && namespaceIn(resolverText()) !== undefined;
}

function namespaceIn(resolverText: string): string | undefined {
  return /^search\s+([^\s.]+)\.svc\./m.exec(resolverText)?.[1];
}

function readResolverText(): string {
  try {
    return readFileSync("/etc/resolv.conf", "utf8");
  } catch {
    return "";
  }
}
