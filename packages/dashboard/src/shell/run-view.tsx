import { effect, useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { Player, type PlayerLocation } from "../player/player.ts";
import { PlayerView } from "../player/view.tsx";
import type { Origin } from "../runs/run.ts";
import { addressOf, groupSizes } from "./address.ts";

/** How often the address may be rewritten, in milliseconds: browsers limit that. */
const addressMs = 400;

interface Props {
  readonly parameters: URLSearchParams;
  readonly place: PlayerLocation;
}

/** The run at an address. It keeps that address up to date. */
export function RunView({ parameters, place }: Props): JSX.Element {
  const player = useMemo(() => new Player(place), [place]);
  const writeAddress = useMemo(() => addressWriter(player, parameters), [player]);
  const { origin } = place;
  useEffect(() => {
    const isCalm = matchMedia("(prefers-reduced-motion: reduce)").matches;
    if (origin.kind === "group" && place.position === undefined && !isCalm) player.play();
    const stop = keepAddress(player, writeAddress);
    return () => {
      stop();
      player.close();
    };
  }, [player]);
  const isShared = !parameters.has("dropped") && !parameters.has("file");
  return (
    <PlayerView player={player}>
      {origin.kind === "group" && <GroupChoices origin={origin} />}
      {origin.kind === "group" && <a href="#story=election">New to Raft? Follow an election</a>}
      <span class="spacer" />
      <Undo {...{ player, parameters, writeAddress }} />
      {isShared && <CopyLink writeAddress={writeAddress} />}
    </PlayerView>
  );
}

/** Returns what puts the edits and the position of `player` into the address, which is its own now. */
function addressWriter({ edits, moment }: Player, parameters: URLSearchParams): () => void {
  let { hash } = location;
  return () => {
    const position = moment.peek()?.position;
    // The visitor may have gone elsewhere a moment ago.
    if (position === undefined || location.hash !== hash) return;
    history.replaceState(null, "", addressOf(parameters, edits.peek(), position));
    ({ hash } = location);
  };
}

/** Rewrites the address after each edit, and whenever time stands still. Returns how to stop that. */
function keepAddress(player: Player, writeAddress: () => void): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const write = (): void => {
    timer = undefined;
    writeAddress();
  };
  const stop = effect(() => {
    const isWorthIt = player.isPlaying.value
      ? player.edits.value.length > 0
      : player.moment.value !== undefined;
    if (isWorthIt) timer ??= setTimeout(write, addressMs);
  });
  return () => {
    stop();
    clearTimeout(timer);
  };
}

function GroupChoices({
  origin,
}: {
  readonly origin: Extract<Origin, { kind: "group" }>;
}): JSX.Element {
  const start = (change: Partial<typeof origin>): void => {
    const { size, seed, preVote } = { ...origin, ...change };
    location.hash = `nodes=${size}&seed=${seed}${preVote ? "&pre-vote=on" : ""}`;
  };
  return (
    <>
      <select
        aria-label="Number of nodes"
        value={origin.size}
        onChange={({ currentTarget }) => start({ size: Number(currentTarget.value) })}
      >
        {groupSizes.map((size) => (
          <option key={size} value={size}>{`${size} nodes`}</option>
        ))}
      </select>
      <label class="row">
        <input
          type="checkbox"
          checked={origin.preVote}
          onChange={() => start({ preVote: !origin.preVote })}
        />
        pre-vote
      </label>
      <button type="button" onClick={() => start({ seed: origin.seed + 1 })}>
        Start another
      </button>
    </>
  );
}

/** Leads to the run as it was before the last edit. */
function Undo({
  player,
  parameters,
  writeAddress,
}: {
  readonly player: Player;
  readonly parameters: URLSearchParams;
  readonly writeAddress: () => void;
}): JSX.Element | undefined {
  const edits = player.edits.value;
  const last = edits.at(-1);
  if (last === undefined) return undefined;
  const undo = (): void => {
    writeAddress();
    location.hash = addressOf(parameters, edits.slice(0, -1), last.at);
  };
  return (
    <button type="button" onClick={undo}>
      Undo my last change
    </button>
  );
}

function CopyLink({ writeAddress }: { readonly writeAddress: () => void }): JSX.Element {
  const news = useSignal("");
  const copy = async (): Promise<void> => {
    writeAddress();
    try {
      await navigator.clipboard.writeText(location.href);
      news.value = "Copied.";
    } catch {
      // Pages without TLS have no clipboard.
      news.value = "Copy it from the address bar.";
    }
  };
  return (
    <>
      <span class="muted" role="status">
        {news}
      </span>
      <button
        type="button"
        onClick={() => void copy()}
        onBlur={() => {
          news.value = "";
        }}
      >
        Copy link
      </button>
    </>
  );
}
