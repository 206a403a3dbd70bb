import type { Message } from "@quorate/core";
import type { Step } from "@quorate/sim";
import type { SceneNode } from "../scene/scene.ts";

/** One step of one node, as seen from outside. */
export interface NodeStep {
  /** `other` if the cause is not known, or is none of the simulator's steps. */
  readonly cause: Step["kind"] | "other";
  /** What arrived, if the cause is `deliver`. */
  readonly received: Message | undefined;
  readonly before: SceneNode;
  readonly after: SceneNode;
  /**
   * What the node sent. If its host's work is part of the step, that includes its answer; otherwise the
   * answer leaves in a later step, whose cause is `ready` or `persist`.
   */
  readonly sent: readonly Message[];
}
