import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { CallError } from "../calls/call.ts";
import { Failure, useAttempt } from "../calls/dialog.tsx";
import { type Bytes, textOf, utf8Of } from "./bytes.ts";
import { type Draft, draft as kept, keepDraft, respelled } from "./draft.ts";
import { bytesOf, isJson } from "./escapes.ts";
import { EscapesChoice } from "./spelling.tsx";
import { type Entry, writeIf } from "./store.ts";
import { Value } from "./value.tsx";

/** For a viewer who has left the editor, which itself shows a conflict in full. */
const conflictError = {
  code: "precondition_failed",
  message:
    "the key has been written meanwhile, so your draft is not saved: it is still on the tab Keys",
  outcome: "not-applied",
} as const;

interface EditorProps {
  readonly draft: Draft;
  /** Called with the key if it was written, and without if the draft was discarded. */
  readonly onEnd: (key?: Bytes) => void;
}

/** Writes a draft, but never over a value that the viewer has not seen. It asks before it turns JSON into anything else. */
export function Editor({ draft, onEnd }: EditorProps): VNode {
  const form = useRef<HTMLFormElement>(null);
  const { isBusy, error, start } = useAttempt(`Save ${draft.key.text}`);
  const [asked, setAsked] = useState<{ draft: Draft; over: Entry } | undefined>(undefined);
  const [found, setFound] = useState<{ key: Bytes; present: Entry | undefined } | undefined>(
    undefined,
  );
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>(":read-write")?.focus(), []);
  const { base } = draft;
  const [key, value] = [bytesOf(draft.key), bytesOf(draft)];
  const conflict = found?.key === key ? found : undefined;
  const write = (bytes: Bytes, over: Entry | undefined): void =>
    start(async (signal) => {
      setAsked(undefined);
      const expected = { key, modRevision: over?.modRevision ?? 0 };
      const { succeeded, present } = await writeIf(expected, bytes, draft.unanswered, signal);
      if (!succeeded) {
        setFound({ key, present });
        throw new CallError(conflictError);
      }
      if (kept.peek() === draft) onEnd(key);
    });
  const save = (over: Entry | undefined): void => {
    if (over && isJson(over.value) && !isJson(value)) setAsked({ draft, over });
    else write(value, over);
  };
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
      {error && error.code !== conflictError.code && <Failure error={error} />}
      {conflict && <Conflict isNew={base === undefined} present={conflict.present} />}
      {asked?.draft === draft && (
        <NotJson
          value={value}
          old={asked.over.value}
          onSave={(bytes) => write(bytes, asked.over)}
        />
      )}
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
  const { key, base } = draft;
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
          readOnly={isBusy || base !== undefined}
          value={key.text}
          onInput={(event) =>
            keepDraft({ ...draft, key: { ...key, text: event.currentTarget.value } })
          }
        />
      </label>
      {(base === undefined || key.isSpelled) && (
        <EscapesChoice
          field="the key"
          isSpelled={key.isSpelled}
          disabled={isBusy || base !== undefined}
          onToggle={() => keepDraft({ ...draft, key: { ...key, isSpelled: !key.isSpelled } })}
        />
      )}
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
      <EscapesChoice
        field="the value"
        isSpelled={draft.isSpelled}
        disabled={isBusy}
        onToggle={() => {
          const other = respelled(draft);
          if (other) keepDraft(other);
          else setRefused(draft);
        }}
      />
      {refused === draft && (
        <p role="alert" class="notice warning">
          This value has bytes that plain text would lose, so it stays written with escapes.
        </p>
      )}
      {base === undefined && !isJson(bytesOf(draft)) && (
        <small class="muted">
          This value is not JSON, which <code>store.get</code> expects by default. In JSON, text
          goes in double quotes.
        </small>
      )}
      {base?.lease !== undefined && <small class="muted">The key keeps its lease.</small>}
    </>
  );
}

interface NotJsonProps {
  readonly value: Bytes;
  /** The JSON that `value` would replace. */
  readonly old: Bytes;
  readonly onSave: (value: Bytes) => void;
}

/** Offers quotes only in place of a string: in place of an object, the viewer has probably mistyped. */
function NotJson({ value, old, onSave }: NotJsonProps): VNode {
  const text = old.trimStart().startsWith('"') ? textOf(value) : undefined;
  return (
    <>
      <p role="alert" class="notice warning">
        <strong>Not saved yet.</strong> The new value is not JSON, but the old one is. If your
        application reads this key as JSON, its <code>store.get</code> will throw.
      </p>
      <div class="row">
        {text !== undefined && (
          <button type="button" onClick={() => onSave(utf8Of(JSON.stringify(text)))}>
            Save as a JSON string
          </button>
        )}
        <button type="button" class="danger" onClick={() => onSave(value)}>
          Save as typed
        </button>
      </div>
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
