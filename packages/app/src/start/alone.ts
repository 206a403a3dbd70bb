import { type NodeId, RaftError } from "@quorate/core";
import {
  type ClaimedDirectory,
  GuestClock,
  openInDirectory,
  ReplicaWarnings,
  type StartOptions,
  warnOfWeakSync,
  warnThrough,
  withinProcess,
} from "@quorate/node";
import {
  type Clock,
  ForwardingReplica,
  MembersCalls,
  type Network,
  openReplica,
  type Replica,
  type ReplicaMembers,
} from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { loggedMembers } from "./logged-members.ts";

const noNetwork: Network = {
  open: () => Promise.resolve(),
  send: () => false,
  setPeers() {},
  setRemoved() {},
  close: () => Promise.resolve(),
};

const smallLog = { segmentBytes: 256 * 1024, reserveBytes: 0 };

/** Starts a group of one that opens no port: in `dataDir`, or without one in memory. */
export async function startAlone<Query, Answer>(
  dataDir: string | undefined,
  options: Omit<StartOptions<Query, Answer>, "cluster" | "dataDir">,
  clock: Clock = new GuestClock(),
  claimed?: ClaimedDirectory,
): Promise<Replica<Query, Answer>> {
  for (const name of ["join", "listen", "advertise", "tls"] as const) {
    if (options[name] === undefined || options[name] === false) continue;
    throw new RaftError("invalid_options", `${name} needs cluster: without it, no port is opened`);
  }
  const { id, clusterId = "default" } = options;
  const warn = warnThrough(options.onError);
  const alone = {
    ...options,
    clusterId,
    voters: [id],
    network: noNetwork,
    clock,
    onFunctionError: warn,
  };
  const replica = await (dataDir === undefined
    ? openReplica({ ...smallLog, ...withinProcess(alone), disk: new MemoryDisk() })
    : openInDirectory(dataDir, alone, { claimed }));
  try {
    checkAlone(await loggedMembers(replica, options.signal));
  } catch (error) {
    await replica.close();
    throw error;
  }
  if (dataDir !== undefined) warnOfWeakSync(warn);
  new ReplicaWarnings(warn, clock).watch(replica);
  return new AloneReplica(replica);
}

/** A replica that refuses every change of members. A new one could never be reached, and would stay as a learner. */
class AloneReplica<Query, Answer> extends ForwardingReplica<Query, Answer> {
  readonly members: ReplicaMembers;

  constructor(replica: Replica<Query, Answer>) {
    super(replica);
    this.members = new UnchangingMembers(replica.members);
  }
}

class UnchangingMembers extends MembersCalls {
  override change(): Promise<never> {
    const message = "this store has no port: open it with id and cluster to change its members";
    return Promise.reject(new RaftError("invalid_change", message));
  }
}

function checkAlone(ids: readonly NodeId[]): void {
  if (ids.length === 1) return;
  const message = `dataDir belongs to a group with the members [${ids.join(", ")}]: give id and cluster`;
  throw new RaftError("invalid_options", message);
}
