import type { LoopControl } from "./control.ts";
import type { LoopOptions, Opened } from "./opened.ts";

/** What a part of a replica is made from. */
export interface Wiring<Query, Answer, Neighbours> {
  readonly options: LoopOptions<Query, Answer>;
  readonly opened: Opened;
  readonly loop: LoopControl;
  /** Those that are made later are missing until then: only callbacks may use them. */
  readonly parts: Neighbours;
}
