import { describeConfState, isJoint, type LogIndex, type NodeId } from "@quorate/core";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";
import { ShownNaming } from "./naming.ts";
import { lagIn, leaderIn, matchIn, roleIn } from "../scene/facts.ts";
import type { Scene, SceneNode } from "../scene/scene.ts";
import { formatCount, termClass } from "./format.ts";
import { type EntryRun, type LogWindow, stretchesOf, windowOf } from "./log-layout.ts";

interface Props {
  readonly scene: Scene;
  /** The nodes whose lag is a cause for concern; that of others is told calmly. */
  readonly lagging?: readonly NodeId[];
}

/** Each node's log as a bar on one scale, with its four indexes and how far it is behind. */
export function Logs({ scene, lagging = [] }: Props): JSX.Element {
  const window = windowOf(scene);
  const configurations = new Set(
    scene.nodes.flatMap(({ status }) =>
      status?.voters.length ? describeConfState(status.confState) : [],
    ),
  );
  return (
    <div class="logs">
      <Scale window={window} />
      <ul>
        {scene.nodes.map((node) => (
          <Log
            key={node.id}
            {...{ scene, node, window }}
            isLagging={lagging.includes(node.id)}
            tellsVoters={configurations.size > 1}
          />
        ))}
      </ul>
      <ul class="legend" aria-label="Signs in the logs">
        <li>
          <i class="entry committed term-1">1</i>committed, of term 1
        </li>
        <li>
          <i class="entry durable term-1" />
          on disk, not committed
        </li>
        <li>
          <i class="entry writing term-1" />
          being written
        </li>
        <li>
          <i class="entry committed term-0" />
          of an unknown term, or as last seen
        </li>
        <li>
          <i class="applied" />
          applied
        </li>
      </ul>
    </div>
  );
}

function Scale({ window }: { readonly window: LogWindow }): JSX.Element {
  const { first, last, hasCells } = window;
  const isEach = hasCells && last < 100;
  const indexes = isEach
    ? Array.from({ length: last - first + 1 }, (_, n) => first + n)
    : [first, last];
  return (
    <div class="log" aria-hidden="true">
      <span class="muted">index</span>
      <div class={isEach ? "scale each" : "scale"}>
        {indexes.map((index, place) => (
          <span key={place}>{formatCount(index)}</span>
        ))}
      </div>
    </div>
  );
}

interface LogProps {
  readonly scene: Scene;
  readonly node: SceneNode;
  readonly window: LogWindow;
  readonly isLagging: boolean;
  readonly tellsVoters: boolean;
}

function Log({ scene, node, window, isLagging, tellsVoters }: LogProps): JSX.Element {
  const { id, presence, status, terms } = node;
  const { labelOf } = useContext(ShownNaming);
  const lag = lagIn(scene, node);
  const stretches = status ? stretchesOf(status, terms, window) : matched(scene, node, window);
  const known = stretches.flatMap(({ term }) => term ?? []).slice(-24);
  return (
    <li class={`log ${presence} ${isLagging ? "lagging" : ""}`} data-node={id}>
      <div class="who">
        <b>{labelOf(id)}</b> <span class="muted">{roleIn(scene, node)}</span>
      </div>
      <div class="bar" role="img" aria-label={`terms at its end: ${known.join(" ") || "none"}`}>
        {stretches.map(({ first, last, term, state }, place) => (
          <i
            key={place}
            class={`entry ${state} ${termClass(term ?? 0)}`}
            style={placeOf(first, last, window)}
          >
            {state === "snapshot" ? "snapshot" : term}
          </i>
        ))}
        {status && <i class="applied" style={placeOf(window.first, status.appliedIndex, window)} />}
      </div>
      <div class="indexes">
        <span>{indexesOf(scene, node)}</span>
        {status && status.voters.length > 0 && (tellsVoters || isJoint(status.confState)) && (
          <span>{`voters ${describeConfState(status.confState)}`}</span>
        )}
        {lag > 0 && (
          <span
            class={isLagging ? "lag badge warning" : "lag"}
          >{`behind by ${formatCount(lag)}`}</span>
        )}
      </div>
    </li>
  );
}

/** What a leader knows that a node has. */
function matched(scene: Scene, node: SceneNode, { first }: LogWindow): EntryRun[] {
  const last = matchIn(scene, node) ?? 0;
  const committed = Math.min(last, leaderIn(scene)?.commitIndex ?? 0);
  const stretches: EntryRun[] = [
    { first, last: committed, term: undefined, state: "committed" },
    { first: Math.max(first, committed + 1), last, term: undefined, state: "durable" },
  ];
  return stretches.filter((stretch) => stretch.first <= stretch.last);
}

function indexesOf(scene: Scene, node: SceneNode): string {
  const { status, presence } = node;
  if (status === undefined) {
    const match = matchIn(scene, node);
    if (match === undefined) return "nothing is known of its log";
    return `durable ${formatCount(match)}, as far as the leader knows`;
  }
  const indexes = {
    applied: status.appliedIndex,
    committed: status.commitIndex,
    durable: status.persistedIndex,
    last: status.last.index,
  };
  const parts = Object.entries(indexes).map(
    ([name, index]) => `${name}\u00A0${formatCount(index)}`,
  );
  return `${presence === "up" ? "" : "last seen: "}${parts.join(" · ")}`;
}

function placeOf(
  first: LogIndex,
  last: LogIndex,
  window: LogWindow,
): { left: string; width: string } {
  const percent = (count: number): string =>
    `${((100 * Math.max(0, count)) / (window.last - window.first + 1)).toFixed(3)}%`;
  return { left: percent(first - window.first), width: percent(last - first + 1) };
}
