import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { formatCount } from "../parts/format.ts";
import type { Mark, Moment, Outline } from "../runs/run.ts";
import type { Player } from "./player.ts";

const speeds = [0.25, 0.5, 1, 2, 4, 16, 64];
const signs: Readonly<Record<Mark["kind"], string>> = {
  elected: "★",
  crash: "×",
  edit: "◆",
  failure: "!",
};
/** Into how many slots the timeline is cut for its marks: each shows one, the most important. */
const slotCount = 90;
const ranks: readonly Mark["kind"][] = ["crash", "elected", "edit", "failure"];

/** What the parts of the player are given. */
export interface PlayerProps {
  readonly player: Player;
  readonly outline: Outline;
  readonly moment: Moment;
}

/** The controls of time: play, step, speed, and a slider over all steps with the marks of the run. */
export function Timeline({ player, outline, moment }: PlayerProps): JSX.Element {
  const { length } = outline;
  const { position } = moment;
  const isPlaying = player.isPlaying.value;
  const marks = useMemo(() => <Marks player={player} outline={outline} />, [player, outline]);
  return (
    <section class="card timeline" aria-label="Timeline">
      <div class="row">
        <button
          type="button"
          aria-label="Step back"
          title="Step back (←)"
          onClick={() => player.step(-1)}
        >
          <Icon path="M3 2h2v12H3zM14 2v12L6 8z" />
        </button>
        <button
          type="button"
          class="primary play"
          title="Play or pause (space)"
          onClick={() => (isPlaying ? player.pause() : player.play())}
        >
          <Icon path={isPlaying ? "M3 2h4v12H3zM9 2h4v12H9z" : "M3 2v12l11-6z"} />
          {isPlaying ? "Pause" : "Play"}
        </button>
        <button
          type="button"
          aria-label="Step forward"
          title="Step forward (→)"
          onClick={() => player.step(1)}
        >
          <Icon path="M11 2h2v12h-2zM2 2v12l8-6z" />
        </button>
        <select
          aria-label="Speed"
          value={player.speed.value}
          onChange={({ currentTarget }) => {
            player.speed.value = Number(currentTarget.value);
          }}
        >
          {speeds.map((speed) => (
            <option key={speed} value={speed}>{`${speed} ×`}</option>
          ))}
        </select>
      </div>
      <div class="track">
        {marks}
        <input
          type="range"
          aria-label="Step"
          aria-valuetext={`step ${position} of ${length}`}
          min={0}
          max={length}
          value={position}
          onInput={({ currentTarget }) => player.go(currentTarget.valueAsNumber)}
        />
      </div>
      <span class="muted count">{`step ${formatCount(position)} of ${formatCount(length)}`}</span>
    </section>
  );
}

function Icon({ path }: { readonly path: string }): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

function Marks({ player, outline }: Omit<PlayerProps, "moment">): JSX.Element {
  const slots = new Map<number, Mark>();
  for (const mark of outline.marks) {
    const slot = Math.round((slotCount * mark.position) / (outline.length || 1));
    const other = slots.get(slot);
    if (other === undefined || ranks.indexOf(other.kind) < ranks.indexOf(mark.kind)) {
      slots.set(slot, mark);
    }
  }
  // The keyboard reaches marks by Page Up and Page Down.
  return (
    <div class="marks" aria-hidden="true">
      {[...slots].map(([slot, { position, kind, text }]) => (
        <span
          key={slot}
          class={`mark ${kind}`}
          title={`step ${formatCount(position)}: ${text}`}
          style={{ left: `${(100 * position) / (outline.length || 1)}%` }}
          onClick={() => player.go(position)}
        >
          {signs[kind]}
        </span>
      ))}
    </div>
  );
}
