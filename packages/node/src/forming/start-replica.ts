import type { Replica } from "@quorate/runtime";
import type { AnyStartOptions, WitnessStartOptions } from "../replica/options.ts";
import { startMember } from "../replica/start.ts";
import { discovers } from "./before-start.ts";
import type { InstanceStartOptions } from "./options.ts";
import { startInstance } from "./start.ts";
import { warnOfUnusedOptions } from "./unused-options.ts";
import { warnOfUnreadVariables } from "./unused-variables.ts";

/** The options of `startReplica`, for any kind of member. */
type AnyReplicaOptions<Query, Answer> =
  | AnyStartOptions<Query, Answer>
  | InstanceStartOptions<Query, Answer>
  | WitnessStartOptions;

/**
 * Starts a fixed member, a witness or an instance. The published `startReplica` calls this function, and adds
 * what the replica is operated with. `onEnded` is awaited before the data directory is released.
 */
export async function startReplica<Query, Answer>(
  options: AnyReplicaOptions<Query, Answer>,
  setting: Parameters<typeof startInstance>[1] = {},
): Promise<Replica<Query, Answer>> {
  warnOfUnusedOptions("startReplica", options, { witness: true, adminSocket: true });
  warnOfUnreadVariables("startReplica", options);
  if (!discovers(options)) return startMember(options, setting);
  return (await startInstance(options, setting)).instance.joined;
}
