import { none } from "@quorate/core";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";
import { ShownNaming } from "./naming.ts";
import type { SceneNode } from "../scene/scene.ts";
import { termClass } from "./format.ts";
import { moveTo, nodeRadius, type Point } from "./ring.ts";

interface Props {
  readonly node: SceneNode;
  readonly role: string;
  readonly point: Point;
  /** Whether to show its timer and its vote. */
  readonly isDetailed: boolean;
  readonly isActing: boolean;
  readonly isSelected: boolean;
  readonly onSelect: (() => void) | undefined;
}

/** One node of the map, with its role and term. */
export function MapNode(props: Props): JSX.Element {
  const { node, role, point, isDetailed, isActing, isSelected, onSelect } = props;
  const { id, presence, status } = node;
  const { noun, numberOf, labelOf } = useContext(ShownNaming);
  const isUp = presence === "up" && status !== undefined;
  const isLeader = isUp && status.role === "leader";
  const vote = isDetailed ? voteOf(node) : "";
  const facts = [`${noun} ${numberOf(id)}`, role, isUp ? `term ${status.term}` : "", vote];
  const looks = [presence, isLeader && "leads", isActing && "acting", termClass(status?.term ?? 0)];
  const control = onSelect && {
    tabindex: 0,
    "aria-pressed": isSelected,
    onClick: onSelect,
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      onSelect();
    },
  };
  // Labels are on the side that faces away from the links.
  const labelY = point.y < -1 ? -nodeRadius - (vote === "" ? 15 : 32) : nodeRadius + 25;
  return (
    <g
      class={`node ${looks.filter(Boolean).join(" ")}`}
      transform={moveTo(point)}
      role={control ? "button" : "img"}
      {...control}
    >
      <title>{facts.filter((fact) => fact !== "").join(", ")}</title>
      <circle class={isSelected ? "halo selected" : "halo"} r={nodeRadius + 10} />
      {isDetailed && isUp && !isLeader && (
        <circle
          class="timer"
          r={nodeRadius + 4.5}
          pathLength={1}
          transform="rotate(-90)"
          stroke-dashoffset={Math.min(1, status.electionElapsedTicks / status.electionTimeoutTicks)}
        />
      )}
      {isLeader && <circle class="lead" r={nodeRadius + 4.5} />}
      <circle class="body" r={nodeRadius} />
      {presence === "down" && <path class="cross" d="M-20-20 20 20M20-20-20 20" />}
      <text class={numberOf(id) < 1000 ? "name" : "name long"} y={isUp ? 0 : 6}>
        {labelOf(id)}
      </text>
      {isUp && <text class="term" y={15}>{`term ${status.term}`}</text>}
      <text class="role" y={labelY}>
        {isLeader ? "★ leader" : role}
      </text>
      {vote !== "" && (
        <text class="vote" y={labelY + 17}>
          {vote}
        </text>
      )}
    </g>
  );
}

/** The votes that a node has collected, or else how long it has promised to give none, or the one it gave. */
function voteOf({ presence, status, votes }: SceneNode): string {
  if (presence !== "up" || status === undefined) return "";
  if (status.role !== "follower" && votes.length > 0) {
    const noun = status.role === "pre-candidate" ? "pre-vote" : "vote";
    // The voters of a leader may no longer be those who elected it.
    if (status.role === "leader") return `${votes.length} ${noun}${votes.length > 1 ? "s" : ""}`;
    const count = votes.filter((id) => status.voters.includes(id)).length;
    return `${count} of ${status.voters.length} ${noun}s`;
  }
  const ticks = status.leasePromiseTicks;
  if (ticks > 0) return `promise: ${ticks} tick${ticks > 1 ? "s" : ""}`;
  return status.vote === none ? "" : `voted for n${status.vote}`;
}
