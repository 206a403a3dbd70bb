import type { LoopControl } from "./control.ts";
import type { LoopOptions, Opened } from "./opened.ts";

/** The arguments from which a part of a replica is created. */
export interface Wiring<Query, Answer, Neighbours> {
  readonly options: LoopOptions<Query, Answer>;
  readonly opened: Opened;
  readonly loop: LoopControl;
  /**
   * The other parts. Those that are created later are still missing when a part is constructed, so
   * only callbacks may use them.
   */
  readonly parts: Neighbours;
}
