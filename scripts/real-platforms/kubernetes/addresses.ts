// These addresses exist only in the check's own namespaces.

/** The bridge that joins the nodes. The control plane, the name server, the bucket and the load are here. */
export const hub = "10.77.0.1";
/** The addresses of Services. */
export const serviceRange = "10.79.0.0/24";
/** The addresses of the pods of all nodes. */
export const podRange = "10.78.0.0/16";

/** The nodes are called `node1` and so on. */
export const nodeIds: readonly number[] = [1, 2, 3];

/** The address of a node on the bridge. */
export function addressOf(id: number): string {
  return `10.77.0.1${id}`;
}

/** The addresses of the pods of one node. */
export function podRangeOf(id: number): string {
  return `10.78.${id}.0/24`;
}
