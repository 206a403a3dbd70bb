import {
  Continuation,
  RaftNode as CoreNode,
  type NodeId,
  type NodeImage,
  type RaftOptions,
  strictOptions,
} from "@quorate/core";

/** Browsers have the global `crypto` too. Where an engine lacks it, the numbers still differ at each start. */
const random = {
  uint32: (): number =>
    typeof crypto === "undefined"
      ? Math.floor(Math.random() * 2 ** 32)
      : (crypto.getRandomValues(new Uint32Array(1))[0] ?? 0),
};

/**
 * One member of a Raft group, without I/O or a clock. Call `tick` at a fixed interval, `step` for
 * each message from a peer, and `propose` on the leader. After these calls, do what `ready()` says:
 *
 * 1. send its `messages`;
 * 2. make its `hardState` and `entries` durable;
 * 3. apply its `committed` entries of the kind `"command"`;
 * 4. call `advance(ready)`, and repeat while `hasReady` is true.
 *
 * See `docs/guides/raft-node.md` for restarts, reads and snapshots.
 */
export class RaftNode extends CoreNode {
  /**
   * Starts node `id` of a group that was founded by the voters `peers`, which may include `id`. A node that
   * has run before needs `options.storage`, and a node that joins later needs `options.join`. Throws
   * `invalid_options`.
   */
  constructor(id: NodeId, peers: readonly NodeId[], options: RaftOptions = {}) {
    super(
      id,
      peers,
      options instanceof Continuation
        ? options
        : Continuation.withRandom(id, peers, strictOptions(options), random),
    );
  }

  override copy(): RaftNode {
    return new RaftNode(this.id, [], this.continuation());
  }

  static override fromImage(image: NodeImage): RaftNode {
    return new RaftNode(image.id, [], Continuation.fromImage(image));
  }
}
