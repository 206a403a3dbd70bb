import type { Signal } from "@preact/signals";
import { none } from "@quorate/core";
import type { JSX } from "preact";
import type { Edit } from "../runs/run.ts";
import type { SceneNode } from "../scene/scene.ts";
import type { PlayerProps } from "./timeline.tsx";

/** What a visitor has picked on the map. */
export type Choice = { readonly kind: "node" | "message"; readonly id: number } | undefined;

type Offer = readonly [label: string, act: Edit["act"], isPossible?: boolean];

const messageOffers: readonly Offer[] = [
  ["Drop", "drop"],
  ["Delay", "delay"],
  ["Repeat", "repeat"],
];

/** What can be done to the group, and to the node or message that is picked. */
export function Actions(props: PlayerProps & { readonly choice: Signal<Choice> }): JSX.Element {
  const { player, outline, moment, choice } = props;
  const { scene, position, hasClient } = moment;
  const { kind, id = none } = choice.value ?? {};
  const node = kind === "node" ? scene.nodes.find((each) => each.id === id) : undefined;
  const message = kind === "message" ? scene.messages.find((each) => each.id === id) : undefined;
  const mayEdit = outline.isEditable && position < (outline.ending?.failure?.position ?? Infinity);
  const isAlone =
    scene.cuts.filter(({ from }) => from === id).length >= Math.max(1, scene.nodes.length - 1);
  const offers = node ? nodeOffers(node, isAlone) : message ? messageOffers : [];
  return (
    <div class="actions">
      <div class="row">
        <select
          aria-label="Messages on their way"
          value={message?.id ?? ""}
          onFocus={() => player.pause()}
          onChange={({ currentTarget: { value } }) => {
            choice.value = value === "" ? undefined : { kind: "message", id: Number(value) };
          }}
        >
          <option value="">{`Messages on their way: ${scene.messages.length}`}</option>
          {!player.isPlaying.value &&
            scene.messages.map((each) => (
              <option key={each.id} value={each.id}>
                {each.text}
              </option>
            ))}
        </select>
        {mayEdit && (
          <>
            <button type="button" onClick={() => player.edit("write", none)}>
              Write
            </button>
            <button
              type="button"
              aria-pressed={hasClient}
              onClick={() => player.edit("client", hasClient ? 0 : 1)}
            >
              Keep writing
            </button>
          </>
        )}
      </div>
      <div class="row offers" role="group" aria-label="What is picked">
        {message && <code>{message.text}</code>}
        {mayEdit && node && <b>{`n${node.id}`}</b>}
        {mayEdit &&
          offers.map(([label, act, isPossible = true], place) => (
            <button
              key={place}
              type="button"
              aria-disabled={!isPossible}
              onClick={() => isPossible && player.edit(act, id)}
            >
              {label}
            </button>
          ))}
        {mayEdit && offers.length === 0 && (
          <span class="muted">Pick a node or a message to change what happens next.</span>
        )}
      </div>
    </div>
  );
}

function nodeOffers({ presence, status }: SceneNode, isAlone: boolean): readonly Offer[] {
  const isUp = presence === "up" && status !== undefined;
  return [
    isUp ? ["Crash", "crash"] : ["Restart", "start"],
    isAlone ? ["Reconnect", "join"] : ["Cut off", "cut"],
    ["Time out", "campaign", isUp && status.role !== "leader"],
    ["Write here", "write", isUp],
    ["Snapshot", "snapshot", isUp && status.appliedIndex >= status.firstIndex],
  ];
}
