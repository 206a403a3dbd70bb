import { membersOf, type NodeId } from "@quorate/core";
import type { ReplicaBase } from "../base/resources.ts";
import type { CallParts } from "../calls/parts.ts";
import type { PeerCalls } from "../calls/peers.ts";
import { CommandGate } from "./gate.ts";
import { registryOf } from "./registry.ts";

/** Creates the gate for the commands of typed state. Returns undefined for any other state machine. */
export function newGate(
  { options, node, background }: ReplicaBase,
  { peers, calls: { proposals } }: { readonly peers: PeerCalls; readonly calls: CallParts },
  witnesses: () => { isWitness(id: NodeId): boolean },
): CommandGate | undefined {
  const { stateMachine, tickMs, callTimeoutMs } = options;
  const registry = registryOf(stateMachine);
  if (registry === undefined) return undefined;
  return new CommandGate(registry, {
    background,
    tickMs,
    members: () => membersOf(node.confState).filter((id) => !witnesses().isWitness(id)),
    propose: (command, reply) => proposals.submit(command, callTimeoutMs, {}, reply, reply),
    onChanged: () => proposals.retry(),
    ...peers.deps,
  });
}
