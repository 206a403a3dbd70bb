import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { Failure, useAttempt } from "../calls/dialog.tsx";
import type { Bytes } from "./bytes.ts";
import { type Draft, draft as kept, keepDraft, respelled, valueOf } from "./draft.ts";
import { unspelled } from "./escapes.ts";
import { type Entry, writeIf } from "./store.ts";
import { Value } from "./value.tsx";

interface EditorProps {
  readonly draft: Draft;
  /** Called with the key if it was written, and without if the draft was discarded. */
  readonly onEnd: (key?: Bytes) => void;
}

/** Writes a draft, but never over a value that the viewer has not seen. */
export function Editor({ draft, onEnd }: EditorProps): VNode {
  const form = useRef<HTMLFormElement>(null);
  const { isBusy, error, start } = useAttempt();
  const [found, setFound] = useState<{ key: Bytes; present: Entry | undefined } | undefined>(
    undefined,
  );
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>(":read-write")?.focus(), []);
  const { base } = draft;
  const key = base?.key ?? unspelled(draft.key);
  const conflict = found?.key === key ? found : undefined;
  const save = (over: Entry | undefined): void =>
    start(async (signal) => {
      const expected = { key, modRevision: over?.modRevision ?? 0 };
      const { succeeded, present } = await writeIf(expected, valueOf(draft), signal);
      if (!succeeded) setFound({ key, present });
      else if (kept.peek() === draft) onEnd(key);
    });
  return (
    <form
      ref={form}
      class="card editor"
      onSubmit={(event) => {
        event.preventDefault();
        save(base);
      }}
    >
      <h2>{base ? "Edit the value" : "New key"}</h2>
      <Fields draft={draft} isBusy={isBusy} />
      {error && <Failure error={error} />}
      {conflict && <Conflict isNew={base === undefined} present={conflict.present} />}
      <div class="row ends">
        <button type="button" disabled={isBusy} onClick={() => onEnd()}>
          Discard draft
        </button>
        {conflict && (
          <button
            type="button"
            class="danger"
            aria-disabled={isBusy}
            onClick={() => save(conflict.present)}
          >
            {conflict.present ? "Overwrite it" : "Create it again"}
          </button>
        )}
        <button class="primary" aria-disabled={isBusy}>
          Save
        </button>
      </div>
    </form>
  );
}

function Fields({ draft, isBusy }: { readonly draft: Draft; readonly isBusy: boolean }): VNode {
  const [refused, setRefused] = useState<Draft | undefined>(undefined);
  return (
    <>
      <label class="field">
        Key
        <input
          class="bytes"
          required
          spellcheck={false}
          autocapitalize="off"
          readOnly={isBusy || draft.base !== undefined}
          value={draft.key}
          onInput={(event) => keepDraft({ ...draft, key: event.currentTarget.value })}
        />
      </label>
      <label class="field">
        New value
        <textarea
          class="bytes"
          rows={8}
          spellcheck={false}
          autocapitalize="off"
          readOnly={isBusy}
          value={draft.text}
          onInput={(event) => keepDraft({ ...draft, text: event.currentTarget.value })}
        />
      </label>
      <label>
        <input
          type="checkbox"
          checked={draft.isSpelled}
          disabled={isBusy}
          onChange={(event) => {
            const other = respelled(draft);
            event.currentTarget.checked = (other ?? draft).isSpelled;
            if (other) keepDraft(other);
            else setRefused(draft);
          }}
        />{" "}
        In the value, as in keys, <code>\xNN</code> is a byte and <code>\\</code> a backslash
      </label>
      {refused === draft && (
        <p role="alert" class="notice warning">
          This value has bytes that plain text would lose, so it stays written with escapes.
        </p>
      )}
      {draft.base?.lease !== undefined && <small class="muted">The key keeps its lease.</small>}
    </>
  );
}

function Conflict(props: { readonly isNew: boolean; readonly present: Entry | undefined }): VNode {
  const { isNew, present } = props;
  const since = isNew ? "This key exists" : "The key was changed since you began";
  return (
    <>
      <p role="alert" class="notice warning">
        <strong>Not saved.</strong>{" "}
        {present
          ? `${since}. Its value, of revision ${formatCount(present.modRevision)}, is:`
          : "The key was deleted meanwhile, or its lease ended. If you create it again, it has no lease."}
      </p>
      {present && <Value value={present.value} />}
    </>
  );
}
