import { type NodeId, RaftError, type RaftOptions, shown, shownForNumber } from "@quorate/core";
import {
  checkStateMachine,
  frameBytesMaxDefault,
  type GivenMachine,
  isMaker,
  registryOf,
  requiredFrameBytes,
  type StateMachine,
  machineFrom,
} from "@quorate/runtime";
import { formatAddress } from "../addresses/address.ts";
import { parsePeerAddress } from "../network/options.ts";
import { NodeClock } from "../system/clock.ts";

/** The addresses, by id. Throws `invalid_options`. */
export function validateCluster(
  cluster: Readonly<Record<NodeId, string>> | ReadonlyMap<NodeId, string>,
): Map<NodeId, string> {
  if (typeof cluster !== "object" || cluster === null) {
    throw new RaftError("invalid_options", "cluster must name an address for each id");
  }
  const entries: Iterable<readonly [unknown, string]> = isMap(cluster)
    ? cluster
    : Object.entries(cluster);
  const addresses = new Map<NodeId, string>();
  const idOf = new Map<string, NodeId>();
  for (const [key, address] of entries) {
    const id = Number(key);
    if (!Number.isSafeInteger(id) || id < 1 || String(id) !== String(key)) {
      throw new RaftError(
        "invalid_options",
        `cluster has the id ${shown(String(key))}: ids must be integers of at least 1`,
      );
    }
    const normal = formatAddress(parsePeerAddress(address)).toLowerCase();
    const other = idOf.get(normal);
    if (other !== undefined) {
      throw new RaftError("invalid_options", `nodes ${other} and ${id} both have ${normal}`);
    }
    idOf.set(normal, id);
    addresses.set(id, address);
  }
  return addresses;
}

/** The address of the node `id` itself. Throws `invalid_options`. */
export function ownAddressIn(addresses: ReadonlyMap<NodeId, string>, id: NodeId): string {
  const own = addresses.get(id);
  if (own !== undefined) return own;
  const ids = [...addresses.keys()].join(", ");
  const message = Number.isInteger(id)
    ? `cluster does not name this node, ${id}`
    : `id must be one of the numbers ${ids} in cluster: got ${shownForNumber(id)}`;
  throw new RaftError("invalid_options", message);
}

/** Throws `invalid_options` unless `dataDir` is a non-empty string. */
export function validateDataDir(dataDir: string): void {
  if (typeof dataDir === "string" && dataDir !== "") return;
  throw new RaftError("invalid_options", "dataDir must name a directory");
}

/** Throws `invalid_options` if `options`, which may come from JavaScript, ask for a witness. */
export function refuseWitness(options: object, reason: string): void {
  if (Reflect.get(options, "witness") !== true) return;
  const remedy = "A witness is for fixed members of startReplica";
  throw new RaftError("invalid_options", `witness cannot be used here: ${reason}. ${remedy}`);
}

/** The state machine of an instance. Typed state gives its warnings to `warn`. Throws `invalid_options`. */
export function stateMachineOf<Query, Answer>(
  given: GivenMachine<Query, Answer>,
  warn: (error: unknown) => void,
): StateMachine<Query, Answer> {
  if (typeof given === "function" || (isMaker(given) && given.openIn !== undefined)) {
    const reason =
      "with discover, the state must be in memory, and stateMachine cannot be a function";
    throw new RaftError("invalid_options", `${reason}: use fixed members, with id and cluster`);
  }
  const machine = isMaker(given) ? machineFrom(given, new NodeClock()) : given;
  checkStateMachine(machine);
  const registry = registryOf(machine);
  if (registry !== undefined) registry.warn = warn;
  return machine;
}

function isMap<Key, Value>(value: object): value is ReadonlyMap<Key, Value> {
  return value instanceof Map;
}

/** Returns the largest frame to accept, in bytes. */
export function validateFrameBytesMax(
  given: number | undefined,
  raft: RaftOptions | undefined,
): number {
  const least = requiredFrameBytes(raft);
  if (given !== undefined && given < least) {
    throw new RaftError(
      "invalid_options",
      `frameBytesMax must be at least ${least} for the limits of raft: got ${given}`,
    );
  }
  return given ?? Math.max(frameBytesMaxDefault, least);
}
