import type { NodeId } from "@quorate/core";
import type { SceneMessage } from "../scene/scene.ts";

/** A point of the map, whose middle is 0, 0. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** The radius of a node. */
export const nodeRadius = 29;

/** How far the two directions of a link are from its line. */
const laneWidth = 8;

/** Where the nodes are: on a circle, clockwise from the top. */
export class Ring {
  /** All of the map, with space for the nodes' labels. */
  readonly viewBox: string;
  readonly #points = new Map<NodeId, Point>();

  constructor(ids: readonly NodeId[]) {
    const radius = ids.length === 1 ? 0 : Math.max(ids.length <= 3 ? 150 : 172, 27 * ids.length);
    const turn = ids.length === 2 ? -0.25 : 0;
    for (const [place, id] of ids.entries()) {
      const angle = 2 * Math.PI * (turn + place / ids.length);
      this.#points.set(id, { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) });
    }
    const heights = [0, ...Array.from(this.#points.values(), ({ y }) => y)];
    const [top, bottom] = [Math.min(...heights) - 80, Math.max(...heights) + 80];
    const half = Math.max(230, radius + 58);
    this.viewBox = [-half, top, 2 * half, bottom - top].map(Math.round).join(" ");
  }

  has(id: NodeId): boolean {
    return this.#points.has(id);
  }

  at(id: NodeId): Point {
    return this.#points.get(id) ?? { x: 0, y: 0 };
  }

  /** The point at `share` of the way from the rim of one node to that of another, in the right lane. */
  along(from: NodeId, to: NodeId, share: number, lane: number = laneWidth): Point {
    const [start, end] = [this.at(from), this.at(to)];
    const length = Math.hypot(end.x - start.x, end.y - start.y) || 1;
    const [dx, dy] = [(end.x - start.x) / length, (end.y - start.y) / length];
    const rim = nodeRadius + 16;
    const way = rim + share * (length - 2 * rim);
    return { x: start.x + dx * way - dy * lane, y: start.y + dy * way + dx * lane };
  }
}

/** How much of its way a message has behind it at `time`, from 0 to 1. */
export function shareAt({ sentAt, dueAt, isLost }: SceneMessage, time: number): number {
  const share = dueAt > sentAt ? Math.max(0, Math.min(1, (time - sentAt) / (dueAt - sentAt))) : 0;
  return isLost ? Math.min(0.5, share) : share;
}

/** The `transform` that moves something to a point. */
export function moveTo({ x, y }: Point): string {
  return `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
}
