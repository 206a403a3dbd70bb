import { isIP } from "node:net";
import { ignoreError, type NodeId, RaftError, shown } from "@quorate/core";
import { isLoopback, parseAddress, type VariableName } from "@quorate/node";

/** The variables of a process, and what its machine is called. */
export interface ProcessEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Each is undefined if the system does not tell it. */
  readonly hostname: string | undefined;
  readonly addresses: readonly string[] | undefined;
}

/** The value of `QUORATE_name`; undefined if it is empty. */
export function variable(
  { variables }: ProcessEnvironment,
  name: VariableName,
): string | undefined {
  return variables[`QUORATE_${name}`]?.trim() || undefined;
}

/** The items of a variable that is a list. */
export function listed(here: ProcessEnvironment, name: VariableName): string[] {
  return variable(here, name)?.match(/[^,\s]+/g) ?? [];
}

/** The error for wrong variables. */
export function misconfigured(message: string): RaftError {
  return new RaftError("invalid_options", message);
}

/** The host of `address`, which is from `QUORATE_name`. Throws `invalid_options`. */
export function hostIn(name: string, address: string): string {
  try {
    return parseAddress(address).host;
  } catch (error) {
    ignoreError(error);
    throw misconfigured(`QUORATE_${name} has ${shown(address)}, which must be HOST:PORT`);
  }
}

/** The members in `QUORATE_CLUSTER`. One without an id has that of its place. Throws `invalid_options`. */
export function clusterOf(here: ProcessEnvironment): ReadonlyMap<NodeId, string> {
  const cluster = new Map<NodeId, string>();
  for (const [place, item] of listed(here, "CLUSTER").entries()) {
    const [, id = place + 1, address = item] = /^([1-9]\d{0,14})=(.*)$/.exec(item) ?? [];
    if (cluster.has(Number(id)) || [...cluster.values()].includes(address)) {
      throw misconfigured(`QUORATE_CLUSTER has the id or the address of ${shown(item)} twice`);
    }
    hostIn("CLUSTER", address);
    cluster.set(Number(id), address);
  }
  return cluster;
}

/** The members that this process may be: at least one. Throws `invalid_options`. */
export function candidatesOf(
  here: ProcessEnvironment,
  cluster: ReadonlyMap<NodeId, string>,
): NodeId[] {
  const given = variable(here, "ID");
  if (given !== undefined) {
    if (cluster.has(Number(given))) return [Number(given)];
    throw misconfigured(
      `QUORATE_ID is ${shown(given)}, must be one of ${[...cluster.keys()].join(", ")}`,
    );
  }
  const hosts = [...cluster].map(([id, at]) => ({ id, host: hostIn("CLUSTER", at).toLowerCase() }));
  const name = here.hostname?.toLowerCase();
  const named = hosts.filter(
    ({ host }) =>
      name !== undefined &&
      isIP(host) === 0 &&
      (`${host}.`.startsWith(`${name}.`) || name.startsWith(`${host}.`)),
  );
  const own = hosts.filter(
    (one) =>
      named.includes(one) || isLoopback(one.host) || here.addresses?.includes(one.host) === true,
  );
  // Both app.east and app.west may call themselves app.
  const isAmbiguous = new Set(named.map(({ host }) => host)).size > 1;
  if (own.length > 0 && !isAmbiguous) return own.map(({ id }) => id);
  const called = here.hostname === undefined ? "whose name is not available" : shown(here.hostname);
  throw misconfigured(
    `cannot tell which host of QUORATE_CLUSTER is this machine, ${called}: set QUORATE_ID, ` +
      "or only QUORATE_ENDPOINTS if this process is no member",
  );
}
