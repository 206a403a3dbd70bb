import { useSignal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { Logs } from "../parts/logs.tsx";
import { MapLegend } from "../parts/map-message.tsx";
import { GroupMap } from "../parts/map.tsx";
import { Actions, type Choice } from "./actions.tsx";
import { ChapterCard, EndingCard, StatusLines, StepCard } from "./cards.tsx";
import type { Player } from "./player.ts";
import { type PlayerProps, Timeline } from "./timeline.tsx";

/** A run of any kind. `children` stand beside its title. */
export function PlayerView({
  player,
  children,
}: {
  readonly player: Player;
  readonly children: ComponentChildren;
}): JSX.Element {
  const [outline, moment, error] = [player.outline.value, player.moment.value, player.error.value];
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => obey(player, event);
    document.addEventListener("keydown", onKey);
    return () => document.removeEventListener("keydown", onKey);
  }, [player]);
  const showing = outline && moment && { player, outline, moment };
  if (showing === undefined && error !== undefined) return <Unopened error={error} />;
  // The heading stays while another run opens, so that the control which led there keeps the focus.
  return (
    <div class={player.isPlaying.value ? "stack playing" : "stack"}>
      <div class="row heading">
        <h2>{outline?.title ?? "Opening the run…"}</h2>
        {children}
      </div>
      {error !== undefined && (
        <p class="card error" role="alert">{`That did not work: ${error}`}</p>
      )}
      {showing && <Cards {...showing} />}
      {showing && <Timeline {...showing} />}
    </div>
  );
}

/** A run that is being opened, or could not be. */
export function Unopened({ error }: { readonly error: string | undefined }): JSX.Element {
  if (error === undefined) return <p role="status">Opening the run…</p>;
  return (
    <section class="card failure" role="alert">
      <h2 class="error">This cannot be opened</h2>
      <pre>{error}</pre>
      <p>
        <a href="#open">Open something else</a>
      </p>
    </section>
  );
}

function Cards(showing: PlayerProps): JSX.Element {
  const { player, moment } = showing;
  const choice = useSignal<Choice>(undefined);
  const { kind, id } = choice.value ?? {};
  const picked = kind === "node" ? id : undefined;
  return (
    <div class="split run">
      <div class="stack told">
        <EndingCard {...showing} />
        <ChapterCard {...showing} />
      </div>
      <section class="card stage" aria-label="The group">
        <GroupMap
          scene={moment.scene}
          time={player.time}
          acting={player.isPlaying.value ? undefined : moment.node}
          selected={picked}
          onSelect={(node) => {
            choice.value = node === picked ? undefined : { kind: "node", id: node };
          }}
          selectedMessage={kind === "message" ? id : undefined}
          onSelectMessage={(message) => {
            player.pause();
            choice.value = { kind: "message", id: message };
          }}
        />
        <MapLegend />
        <Actions {...showing} choice={choice} />
      </section>
      <div class="stack details">
        <StepCard {...showing} />
        <section class="card" aria-label="The logs">
          <Logs scene={moment.scene} />
        </section>
        <StatusLines moment={moment} picked={picked} />
      </div>
    </div>
  );
}

/** Space plays and pauses, arrows step, and Page Up and Page Down on the slider go from mark to mark. */
function obey(player: Player, event: KeyboardEvent): void {
  const { key, target, altKey, ctrlKey, metaKey } = event;
  if (altKey || ctrlKey || metaKey || !(target instanceof Element)) return;
  const isSlider = target.matches("input[type=range]");
  if (key === " " && (target === document.body || isSlider)) {
    if (player.isPlaying.value) player.pause();
    else player.play();
  } else if (
    (key === "ArrowLeft" || key === "ArrowRight") &&
    !target.matches("input, select, textarea")
  ) {
    player.step(key === "ArrowLeft" ? -1 : 1);
  } else if ((key === "PageUp" || key === "PageDown") && isSlider) {
    const [marks, here] = [player.outline.value?.marks ?? [], player.moment.value?.position ?? 0];
    const mark =
      key === "PageUp"
        ? marks.find(({ position }) => position > here)
        : marks.findLast(({ position }) => position < here);
    if (mark === undefined) return;
    player.go(mark.position);
  } else {
    return;
  }
  event.preventDefault();
}
