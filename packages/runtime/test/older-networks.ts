import type { NodeId } from "@quorate/core";
import type { Network } from "@quorate/runtime";
import type { LoopbackHub, ManualClock } from "@quorate/runtime/testing";
import { type FrameType, frameTypeOf, frameTypes } from "@quorate/wire";

/** The types of frames that version 0.6.0 has. */
const knownTypes = frameTypes.slice(0, 13);

interface Group {
  readonly hub: LoopbackHub;
  readonly clock: ManualClock;
}

/** Networks that a user has written for version 0.6.0, and that know only its types of frames. */
export class OlderNetworks {
  /** What a network does at any other type. */
  readonly way: "drops the frame" | "ends the connection";
  readonly refusedTypes: (FrameType | undefined)[] = [];
  readonly #group: Group;

  constructor(group: Group, way: OlderNetworks["way"]) {
    this.#group = group;
    this.way = way;
  }

  network(id: NodeId): Network {
    const { hub, clock } = this.#group;
    const inner = hub.network(id);
    const send: Network["send"] = (to, chunks) => {
      const type = frameTypeOf(chunks);
      if (type !== undefined && knownTypes.includes(type)) return inner.send(to, chunks);
      this.refusedTypes.push(type);
      if (this.way === "drops the frame") return true;
      clock.defer(() => hub.cut(id, to));
      clock.setTimer(50, () => hub.join(id, to));
      return true;
    };
    return { ...inner, send };
  }
}
