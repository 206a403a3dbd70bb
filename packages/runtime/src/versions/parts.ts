import { membersOf } from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { CommandGate } from "./gate.ts";
import { registryOf } from "./registry.ts";

/** Creates the gate for the commands of typed state. Returns undefined for any other state machine. */
export function newGate(rooms: RoomsWith<"peers" | "calls" | "members">): CommandGate | undefined {
  const { options, node, background, peers } = rooms;
  const { proposals } = rooms.calls;
  const { stateMachine, tickMs, callTimeoutMs } = options;
  const registry = registryOf(stateMachine);
  if (registry === undefined) return undefined;
  return new CommandGate(registry, {
    background,
    tickMs,
    members: () => membersOf(node.confState).filter((id) => !rooms.members.isWitness(id)),
    propose: (command, reply) => proposals.submit(command, callTimeoutMs, {}, reply, reply),
    onChanged: () => proposals.retry(),
    node,
    clock: options.clock,
    requests: peers.requests,
  });
}
