import { computed, type ReadonlySignal } from "@preact/signals";
import type { MessageKind } from "@quorate/core";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { SceneMessage } from "../scene/scene.ts";
import { termClass } from "./format.ts";
import { moveTo, type Ring, shareAt } from "./ring.ts";

/** The outlines of messages, by what they are about. */
const shapes = {
  vote: "M0-10 10 0 0 10-10 0z",
  entries: "M-7.5-7.5h15v15h-15z",
  heartbeat: "M-6 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0",
  snapshot: "M-6-10h12l6 10-6 10h-12l-6-10z",
  other: "M0-10 10 7h-20z",
} as const;

function shapeOf(kind: MessageKind): keyof typeof shapes {
  if (kind.includes("vote")) return "vote";
  if (kind.startsWith("append")) return "entries";
  if (kind.startsWith("heartbeat")) return "heartbeat";
  return kind === "install-snapshot" ? "snapshot" : "other";
}

const answers = { yes: "M-3.5 0l2.5 3 4.5-6", no: "M-3-3l6 6M3-3l-6 6" } as const;

interface Props {
  readonly message: SceneMessage;
  readonly ring: Ring;
  readonly time: ReadonlySignal<number>;
  readonly isSelected: boolean;
  readonly onSelect: ((id: number) => void) | undefined;
}

/** A message on the map. It follows `time` by itself, so that a frame renders nothing again. */
export function MapMessage({ message, ring, time, isSelected, onSelect }: Props): JSX.Element {
  const { id, from, to, kind, term, answer, sentAt, dueAt, isLost } = message;
  const [transform, look] = useMemo(() => {
    const share = computed(() => shareAt(message, time.value));
    const base = `message ${answer ?? "request"} ${termClass(term)}`;
    return [
      computed(() => moveTo(ring.along(from, to, share.value))),
      computed(() => (isLost && share.value >= 0.5 ? `${base} lost` : base)),
    ];
  }, [ring, time, from, to, term, answer, sentAt, dueAt, isLost]);
  return (
    // A click would miss what moves on between pressing and releasing.
    <g class={look} transform={transform} data-id={id} onPointerDown={() => onSelect?.(id)}>
      <circle class={isSelected ? "halo selected" : "halo"} r={14} />
      <path class="shape" d={shapes[shapeOf(kind)]} />
      {answer !== undefined && <path class="tick" d={answers[answer]} />}
      {isLost && (
        <text class="fate" y={-14}>
          lost
        </text>
      )}
    </g>
  );
}

/** What the signs on a detailed map mean. */
export function MapLegend(): JSX.Element {
  const signs = Object.entries({ ...shapes, ...answers, "election timer": "M0-9a9 9 0 1 1-9 9" });
  return (
    <ul class="legend" aria-label="Signs on the map">
      {signs.map(([name, path]) => (
        <li key={name}>
          <svg viewBox="-12 -12 24 24" aria-hidden="true">
            <path d={path} />
          </svg>
          {name}
        </li>
      ))}
    </ul>
  );
}
