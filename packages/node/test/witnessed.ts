import { join } from "node:path";
import type { Replica } from "@quorate/runtime";
import { onTestFinished } from "vitest";
import { startMember } from "../src/replica/start.ts";
import { replicated } from "../src/platform/replicated.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** A sum, as typed state. */
export const tally = replicated({
  initial: () => ({ sum: 0 }),
  commands: { add: (state, count: number) => (state.sum += count) },
  queries: { sum: ({ sum }) => sum },
});

/** Closes the replica when the test is over. */
export async function untilTestEnds<Started extends Pick<Replica<never, unknown>, "close">>(
  starting: Promise<Started>,
): Promise<Started> {
  const replica = await starting;
  onTestFinished(() => replica.close());
  return replica;
}

/** Starts members 1 and 2 with `tally`, and the witness 3, in this process. The sum is 1 afterwards. */
export async function startWitnessed() {
  const directory = await temporaryDirectory();
  const cluster = new Map((await freeAddresses(3)).map((address, at) => [at + 1, address]));
  const common = { cluster, tickMs: 20, raft: { electionTimeoutTicks: 25 }, callTimeoutMs: 60_000 };
  const placeOf = (id: number) => ({ ...common, id, dataDir: join(directory, String(id)) });
  const start = (id: number) => untilTestEnds(startMember({ ...placeOf(id), stateMachine: tally }));
  const [first, second, witness] = await Promise.all([
    start(1),
    start(2),
    untilTestEnds(startMember({ ...placeOf(3), witness: true })),
  ]);
  await tally.on(first, { idempotencyKey: "first" }).add(1);
  await until("every node knows the witness", () =>
    [first, second, witness].every(({ members }) => members.list().members[2]?.isWitness === true),
  );
  return { directory, placeOf, first, second, witness };
}
