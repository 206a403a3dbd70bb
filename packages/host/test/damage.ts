import type { NodeId } from "@quorate/core";
import { type Cluster, found, words } from "./cluster.ts";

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
