import type { NodeId } from "@quorate/core";
import type { Host } from "../src/api/host.ts";
import { type Cluster, found, Words, words } from "./cluster.ts";

/** Ends the host `id`, and flips a bit in the snapshot of its copy of `name`, which no repair can mend. */
export async function damageSnapshot(cluster: Cluster, id: NodeId, name: string): Promise<void> {
  const host = cluster.node(id);
  const replica = await cluster.done(host.replica(name, words));
  await cluster.done(replica.propose("precious"));
  await cluster.done(replica.read(undefined));
  await cluster.done(replica.snapshot());
  const group = found(host.status().groups.find((one) => one.name === name));
  cluster.kill(id);
  const disk = found(cluster.disksOf(id).directories.get(`group-${group.id}-${replica.id}`));
  const file = found(
    (await disk.list())
      .filter((one) => one.endsWith(".qsnap"))
      .toSorted()
      .at(-1),
  );
  const bytes = Buffer.from(disk.readFile(file));
  const offset = bytes.indexOf("precious");
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 4, offset);
  disk.writeFile(file, bytes);
}

/** A state machine whose `apply` throws. A host does not replace such a copy. */
export function brokenWords(): Words {
  return Object.assign(new Words(), {
    apply() {
      throw new Error("a bug");
    },
  });
}

/** Starts the host `id` again, with a program in which its copy of `name` fails. */
export async function breakCopy(cluster: Cluster, id: NodeId, name: string): Promise<Host> {
  const replica = await cluster.done(cluster.node(id).replica(name, words));
  await cluster.done(replica.propose("a"));
  cluster.kill(id);
  const groups = (own: string) => (own === name ? { stateMachine: brokenWords } : words);
  return cluster.start(id, { groups });
}
