import type { ReadonlySignal } from "@preact/signals";
import type { NodeId } from "@quorate/core";
import type { JSX } from "preact";
import { useContext, useMemo } from "preact/hooks";
import { ShownNaming } from "./naming.ts";
import { roleIn } from "../scene/facts.ts";
import type { Cut, Scene } from "../scene/scene.ts";
import { MapMessage } from "./map-message.tsx";
import { MapNode } from "./map-node.tsx";
import { moveTo, Ring } from "./ring.ts";

interface Props {
  readonly scene: Scene;
  readonly selected?: NodeId | undefined;
  readonly onSelect?: ((id: NodeId) => void) | undefined;
  /** The time of a run. With it, the map also shows messages, timers and votes. */
  readonly time?: ReadonlySignal<number>;
  /** The node that has just taken a step. */
  readonly acting?: NodeId | undefined;
  readonly selectedMessage?: number | undefined;
  readonly onSelectMessage?: (id: number) => void;
}

/** The nodes of a group on a circle, their links, and what is on its way between them. */
export function GroupMap(props: Props): JSX.Element {
  const { scene, selected, onSelect, time, acting, selectedMessage, onSelectMessage } = props;
  const ids = scene.nodes.map(({ id }) => id);
  const ring = useMemo(() => new Ring(ids), [ids.join()]);
  return (
    <svg class="map" viewBox={ring.viewBox} role="group" aria-label="The nodes and their links">
      {ids.flatMap((from, place) =>
        ids
          .slice(place + 1)
          .map((to) => <Link key={`${from} ${to}`} {...{ from, to, ring }} cuts={scene.cuts} />),
      )}
      {scene.nodes.map((node) => (
        <MapNode
          key={node.id}
          node={node}
          role={roleIn(scene, node)}
          point={ring.at(node.id)}
          isDetailed={time !== undefined}
          isActing={node.id === acting}
          isSelected={node.id === selected}
          onSelect={onSelect && (() => onSelect(node.id))}
        />
      ))}
      {time && (
        <g aria-hidden="true">
          {scene.messages
            .filter(({ from, to }) => ring.has(from) && ring.has(to))
            .map((message) => (
              <MapMessage
                key={message.id}
                {...{ message, ring, time }}
                isSelected={message.id === selectedMessage}
                onSelect={onSelectMessage}
              />
            ))}
        </g>
      )}
    </svg>
  );
}

interface LinkProps extends Cut {
  readonly ring: Ring;
  readonly cuts: readonly Cut[];
}

/** The line between two nodes. If only one direction is cut, the cross is near the end that hears nothing. */
function Link({ from, to, ring, cuts }: LinkProps): JSX.Element {
  const { noun, numberOf } = useContext(ShownNaming);
  const isCut = (a: NodeId, b: NodeId): boolean =>
    cuts.some((cut) => cut.from === a && cut.to === b);
  const [forth, back] = [isCut(from, to), isCut(to, from)];
  const [start, end] = [ring.at(from), ring.at(to)];
  const line = <line x1={start.x} y1={start.y} x2={end.x} y2={end.y} />;
  if (!forth && !back) return <g class="link">{line}</g>;
  const [sender, deaf] = forth ? [from, to] : [to, from];
  const [label, share] =
    forth && back
      ? [`${noun}s ${numberOf(from)} and ${numberOf(to)} are not connected`, 0.5]
      : [`${noun} ${numberOf(deaf)} does not hear ${noun} ${numberOf(sender)}`, 0.9];
  return (
    <g class="link cut" role="img" aria-label={label}>
      <title>{label}</title>
      {line}
      <path d="M-4-4l8 8M4-4l-8 8" transform={moveTo(ring.along(sender, deaf, share, 0))} />
    </g>
  );
}
