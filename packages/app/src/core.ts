// The entry `quorate/core`: the protocol alone, which also runs in a browser. Its `RaftNode` is that of
// `quorate`, since the pure package has no randomness, without which a restart can make a read stale.
export * from "@quorate/core/published";
export { RaftNode } from "./raft-node.ts";
