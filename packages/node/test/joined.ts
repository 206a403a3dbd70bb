import type { Replica } from "@quorate/runtime";
import type { InstanceStartOptions } from "../src/forming/options.ts";
import { startInstance } from "../src/forming/start.ts";

/** Starts an instance, and resolves with its replica once it has joined its group. */
export async function startJoined<Query, Answer>(
  options: InstanceStartOptions<Query, Answer>,
): Promise<Replica<Query, Answer>> {
  return (await startInstance(options)).instance.joined;
}
