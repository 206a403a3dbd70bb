import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { useAttempt } from "../calls/dialog.tsx";
import { counted, sentence } from "../calls/words.ts";
import type { Bytes } from "./bytes.ts";
import { spelledKey, unspelled } from "./escapes.ts";
import type { KeysView } from "./follow.ts";
import { type KeysLocation, startBefore, startOf } from "./store.ts";

/** The field for the prefix, which is spelled like a key. */
export function PrefixField(props: {
  readonly prefix: Bytes;
  readonly onChange: (prefix: Bytes) => void;
}): VNode {
  const { prefix, onChange } = props;
  // What is typed stays as it is, although its bytes might be spelled otherwise.
  const [text, setText] = useState("");
  useLayoutEffect(() => {
    if (unspelled(text) !== prefix) setText(spelledKey(prefix));
  }, [prefix]);
  return (
    <input
      type="search"
      class="bytes"
      aria-label="Prefix"
      placeholder="Prefix; \xNN is a byte"
      spellcheck={false}
      autocapitalize="off"
      maxLength={4096}
      value={text}
      onInput={({ currentTarget: { value } }) => {
        setText(value);
        onChange(unspelled(value));
      }}
    />
  );
}

interface ListProps {
  readonly sight: KeysView;
  readonly chosen: Bytes;
  readonly go: (change: Partial<KeysLocation>) => void;
}

/** A page of keys, and the way to the pages around it. */
export function KeyList({ sight: { place, page }, chosen, go }: ListProps): VNode {
  const { entries, more, revision } = page;
  const { error, start } = useAttempt();
  const isFirst = startOf(place) === place.prefix;
  const back = (): void => start(async (signal) => go({ from: await startBefore(place, signal) }));
  const forth = (): void => go({ from: `${entries.at(-1)?.key ?? ""}\0` });
  return (
    <>
      {entries.length > 0 && (
        <ul class="keys" key={startOf(place)} aria-label="Keys">
          {entries.map(({ key, modRevision, lease }) => (
            <li key={key}>
              <button type="button" aria-current={key === chosen} onClick={() => go({ key })}>
                <bdi class="bytes">{spelledKey(key)}</bdi>{" "}
                <small class="muted">
                  {lease !== undefined && "leased, "}rev. {formatCount(modRevision)}
                </small>
              </button>
            </li>
          ))}
        </ul>
      )}
      {error && (
        <p role="alert" class="notice error">
          {sentence(error.message)}
        </p>
      )}
      <div class="row titled">
        <small class="muted">
          {entries.length === 0 ? "No keys" : counted(entries.length, "key")}
          {more && " and more"}, at revision {formatCount(revision)}
        </small>
        {(more || !isFirst) && (
          <>
            <button
              type="button"
              class="small"
              aria-disabled={isFirst}
              onClick={() => !isFirst && back()}
            >
              Previous
            </button>
            <button
              type="button"
              class="small"
              aria-disabled={!more}
              onClick={() => more && forth()}
            >
              Next
            </button>
          </>
        )}
      </div>
    </>
  );
}
