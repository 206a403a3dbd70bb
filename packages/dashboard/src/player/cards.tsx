import { describeStatus, type NodeId } from "@quorate/core";
import type { JSX } from "preact";
import { formatCount } from "../parts/format.ts";
import { stories } from "../stories/catalogue.ts";
import { titleOfFailure } from "./invariants.ts";
import type { PlayerProps } from "./timeline.tsx";

/** The chapter that is being told, and the way to the others. */
export function ChapterCard({ player, outline, moment }: PlayerProps): JSX.Element | undefined {
  const { chapters, title, isEditable, ending } = outline;
  const place = player.chapter.value;
  const chapter = chapters[place];
  if (chapter === undefined) return undefined;
  const isOver = moment.position >= chapter.to;
  const isEnd = isOver && place === chapters.length - 1;
  const story = stories.findIndex((each) => each.title === title);
  const next = story < 0 ? undefined : stories[story + 1];
  const runOn = (): void => {
    player.edit("client", 0);
    player.play();
  };
  // While a chapter plays, Continue skips to its end.
  const goOn = (): void =>
    player.isPlaying.value && !isOver ? player.go(chapter.to) : player.play();
  return (
    <section class="card chapter" aria-label="Story">
      <p aria-live="polite">{chapter.text}</p>
      <div class="row">
        <button type="button" class="primary" aria-disabled={isEnd} onClick={goOn}>
          {isOver || player.isPlaying.value ? "Continue" : "Show me"}
        </button>
        <button
          type="button"
          aria-disabled={place === 0}
          onClick={() => place > 0 && player.tell(place - 1, true)}
        >
          Back
        </button>
        <button
          type="button"
          disabled={chapter.from === chapter.to}
          onClick={() => player.tell(place, true)}
        >
          Again
        </button>
        {isEnd && isEditable && ending?.failure === undefined && (
          <button type="button" onClick={runOn}>
            Let it run on
          </button>
        )}
        {isEnd && next && <a href={`#story=${next.name}`}>{`Next: ${next.title}`}</a>}
        <span class="muted count">{`${place + 1} of ${chapters.length}`}</span>
      </div>
    </section>
  );
}

/** How the run ends. A story that ends well says so itself. */
export function EndingCard({ player, outline, moment }: PlayerProps): JSX.Element | undefined {
  const { ending, chapters } = outline;
  if (ending === undefined) return undefined;
  const { failure, text } = ending;
  if (failure === undefined) return chapters.length > 0 ? undefined : <p class="card">{text}</p>;
  const isHere = moment.position === failure.position;
  const where = isHere ? "at this step" : `at step ${formatCount(failure.position)}`;
  return (
    <section class="card failure" aria-label="Failure">
      <div class="row">
        <h3 class="error">{`Failed ${where}: ${titleOfFailure(failure.name)}`}</h3>
        <button type="button" aria-disabled={isHere} onClick={() => player.go(failure.position)}>
          Go there
        </button>
      </div>
      <pre>{text}</pre>
    </section>
  );
}

/** The step that led here, and the rule behind it. A screen reader is told only while time stands still. */
export function StepCard({ player, moment }: PlayerProps): JSX.Element {
  const { rule, lines, position } = player.isPlaying.value
    ? (player.notable.value ?? moment)
    : moment;
  return (
    <section class="card step" aria-label="The last step" tabindex={0}>
      <div aria-live={player.isPlaying.value ? "off" : "polite"}>
        <div class="row">
          <h3>{rule?.name ?? `Step ${formatCount(position)}`}</h3>
          {rule && <span class="badge muted">{rule.source}</span>}
        </div>
        {rule && <p>{rule.text}</p>}
        <pre class="muted">{lines.join("\n")}</pre>
      </div>
    </section>
  );
}

/** What `describeStatus` says of each node that runs. */
export function StatusLines({
  moment,
  picked,
}: Pick<PlayerProps, "moment"> & { readonly picked: NodeId | undefined }): JSX.Element {
  return (
    <section class="card statuses" aria-label="The state of each node">
      {moment.scene.nodes.map(({ id, presence, status }) => (
        <pre key={id} class={id === (picked ?? moment.node) ? "current" : ""}>
          {presence === "up" && status ? describeStatus(status) : `n${id} ${presence}`}
        </pre>
      ))}
    </section>
  );
}
