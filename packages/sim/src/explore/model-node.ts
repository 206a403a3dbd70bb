import {
  assert,
  Continuation,
  fingerprintMessage,
  type NodeId,
  type NodeImage,
  RaftNode,
  type Storage,
} from "@quorate/core";

/**
 * What an exploration needs from a node. `RaftNode` has it; a test can use a broken node instead, which wraps
 * a real one and tampers with its input or output.
 */
export type ModelNode = Pick<
  RaftNode,
  | "id"
  | "term"
  | "role"
  | "lastIndex"
  | "hasReady"
  | "step"
  | "propose"
  | "tick"
  | "campaign"
  | "ready"
  | "accept"
  | "persisted"
  | "applied"
  | "status"
  | "entries"
  | "check"
  | "fingerprint"
> & {
  /** A copy that behaves independently from now on, tampering in the same way as this node. */
  copy(): ModelNode;
};

/** Starts a node from the contents of its disk. */
export type CreateNode = (id: NodeId, voters: readonly NodeId[], storage: Storage) => ModelNode;

/** `node`, for a step that needs more than a `ModelNode` has. */
export function realNode(node: ModelNode): RaftNode {
  assert(node instanceof RaftNode, "this bound is explored with nodes of the class RaftNode");
  return node;
}

/** A copy of `node` in which the fields that `change` returns are replaced. */
export function altered(
  node: ModelNode,
  change: (image: NodeImage) => Partial<NodeImage>,
): RaftNode {
  const image = realNode(node).image();
  return new RaftNode(node.id, [], Continuation.fromImage({ ...image, ...change(image) }));
}

/** A copy of `node` that holds no message twice for the same write. See `RaftOptions.holdMessages`. */
export function withoutRepeats(node: ModelNode): RaftNode {
  return altered(node, ({ handover }) => {
    const { held } = handover;
    if (held === undefined) return {};
    const byText = new Map(
      held.messages.map((each) => [`${each.number} ${fingerprintMessage(each.message)}`, each]),
    );
    return { handover: { ...handover, held: { ...held, messages: [...byText.values()] } } };
  });
}
