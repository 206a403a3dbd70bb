import { hasCode, type NodeId, RaftError } from "@quorate/core";
import {
  checkWanted,
  openReplica,
  refuse,
  repairWarning,
  type Replica,
  validateWithoutNetwork,
} from "@quorate/runtime";
import type { Host } from "../api/host.ts";
import { hostIdMax } from "../api/ids.ts";
import type { OpenHostOptions } from "../api/options.ts";
import { Catalog } from "../catalog/catalog.ts";
import { CatalogMachine } from "../catalog/machine.ts";
import { Copies } from "../copies/copies.ts";
import { Directories } from "../copies/directories.ts";
import { SharedMemory } from "../copies/memory.ts";
import { HostWarnings } from "../copies/warnings.ts";
import { openLinks } from "../links/links.ts";
import { Journals } from "../observe/journals.ts";
import { Router } from "../routing/router.ts";
import { Definitions } from "./definitions.ts";
import { RunningHost } from "./host.ts";
import { Removals } from "./removals.ts";
import { checkObject, upTo } from "../catalog/specs.ts";

/**
 * Starts a host from its disks, or as a new one if they are empty. It needs no other host for that. Each copy
 * opens once the program has given its state machine.
 *
 * Rejects like `openReplica`, and with `log_lost` if copies have outlived the directory of the catalog.
 */
export async function openHost(options: OpenHostOptions): Promise<Host> {
  checkOptions(options);
  const { id, clusterId, network, disks, clock, random, onError = () => {} } = options;
  const { electionTimeoutTicks = 10 } = options.limits?.raft ?? {};
  const { tickMs = 100, memoryBytesMax = Infinity } = options;
  const electionMs = tickMs * electionTimeoutTicks;
  const machine = new CatalogMachine();
  const directories = new Directories(disks, await disks.list());
  const setup = {
    ...catalogOptionsOf(options),
    tickMs,
    raft: { electionTimeoutTicks },
    stateMachine: machine,
    disk: await directories.openCatalog(),
  };
  validateWithoutNetwork(setup);
  const definitions = new Definitions(options, setup);
  const links = openLinks({ id, network, clock, random, tickMs, electionTimeoutTicks });
  const replica = await openReplica({
    ...setup,
    network: links.catalogNetwork,
    onMissing: (missing) => onError(repairWarning(`the catalog on host ${id}`, missing)),
  });
  await replayed(replica, options);

  const catalog = new Catalog(replica, machine, { clock, electionMs });
  const warnings = new HostWarnings(onError, clock, electionMs);
  const common = { id, clock, electionMs, links, catalog, warnings, journals: new Journals(clock) };
  const copies = new Copies({
    ...common,
    tickMs,
    clusterId,
    random,
    directories,
    memory: new SharedMemory(memoryBytesMax),
    onCopyFailed: options.onCopyFailed,
    definitionOf: ({ name, count }) => definitions.named(name, count > 0),
    limitsOf: ({ name, count }) => definitions.limitsNamed(name, count > 0),
  });
  const removals = new Removals({ ...common, copies, tickMs });
  const router = new Router(links, options);
  const { onClosed } = options;
  return new RunningHost({
    ...common,
    copies,
    removals,
    definitions,
    directories,
    router,
    random,
    onError,
    onClosed,
  });
}

function checkOptions(options: OpenHostOptions): void {
  checkObject(options);
  const { id, voters, limits = {}, groups, onError } = options;
  upTo(hostIdMax, "id", id);
  if (!Array.isArray(voters)) refuse("voters must be a list of ids");
  for (const voter of voters) upTo(hostIdMax, "the id of each host", voter);
  checkObject(limits);
  for (const [name, value] of Object.entries({ groups, onError })) {
    if (value !== undefined && typeof value !== "function") refuse(`${name} must be a function`);
  }
  checkWanted(options.signal);
}

function catalogOptionsOf(options: OpenHostOptions) {
  const { id, clusterId, voters, join = false, address, clock, random, signal } = options;
  const { addresses = new Map<NodeId, string>() } = options;
  return {
    id,
    clusterId,
    voters,
    join,
    addresses,
    ...(address !== undefined && { address }),
    clock,
    random,
    signal,
    handOverWhenSlow: options.limits?.handOverWhenSlow !== false,
    poolWaitMs: options.limits?.poolWaitMs,
    leadsAlone: true,
    leadsFirst: id === Math.min(...voters),
    flightRecorderBytes: 0,
    snapshotTailCount: 1000,
  };
}

/** Waits until the catalog has applied what its log says is committed. Closes it if that fails. */
async function replayed(
  replica: Replica<undefined, undefined>,
  { signal }: OpenHostOptions,
): Promise<void> {
  const atLeast = replica.status().commitIndex;
  try {
    await replica.read(undefined, { consistency: "local", atLeast, signal, timeoutMs: 600_000 });
  } catch (error) {
    const { failure } = replica.status();
    await replica.close();
    if (failure === undefined || hasCode(error, "aborted")) throw error;
    throw new RaftError("state_machine_failed", `the catalog cannot be read: ${failure}`);
  }
}
