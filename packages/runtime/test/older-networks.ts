import type { NodeId } from "@quorate/core";
import type { Network } from "@quorate/runtime";
import type { LoopbackHub, ManualClock } from "@quorate/runtime/testing";
import {
  decodeBatch,
  decodeCall,
  decodeFrame,
  type Frame,
  type FrameType,
  frameTypes,
} from "@quorate/wire";

/** The types of frames that version 0.6.0 has. */
const knownTypes = frameTypes.slice(0, 13);

/** Whether version 0.6.0 could have sent a frame like this. Throws if its payload is malformed. */
function isKnown({ type, payload }: Frame): boolean {
  if (type === "raft") return decodeBatch(payload).length > 0;
  return type === "call" ? decodeCall(payload).method > 0 : knownTypes.includes(type);
}

interface Group {
  readonly hub: LoopbackHub;
  readonly clock: ManualClock;
}

/** Networks that a user has written for version 0.6.0, and that decode the frames which they carry. */
export class OlderNetworks {
  /** What a network does at a frame that it does not know. */
  readonly way: "drops the frame" | "ends the connection";
  readonly refusedTypes: FrameType[] = [];
  readonly #group: Group;

  constructor(group: Group, way: OlderNetworks["way"]) {
    this.#group = group;
    this.way = way;
  }

  network(id: NodeId): Network {
    const { hub, clock } = this.#group;
    const inner = hub.network(id);
    const send: Network["send"] = (to, chunks) => {
      const frame = decodeFrame(chunks);
      if (isKnown(frame)) return inner.send(to, chunks);
      this.refusedTypes.push(frame.type);
      if (this.way === "drops the frame") return true;
      clock.defer(() => hub.cut(id, to));
      clock.setTimer(50, () => hub.join(id, to));
      return true;
    };
    return { ...inner, send };
  }
}
