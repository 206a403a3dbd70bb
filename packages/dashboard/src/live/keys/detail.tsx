import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { formatCount } from "../../parts/format.ts";
import { CallError } from "../calls/call.ts";
import { Dialog } from "../calls/dialog.tsx";
import { mayWriteKey } from "../calls/rights.ts";
import type { Bytes } from "./bytes.ts";
import { draft, draftOf, keepDraft } from "./draft.ts";
import { KeyText } from "./spelling.tsx";
import { type Entry, type Unanswered, writeIf } from "./store.ts";
import { Value } from "./value.tsx";

interface DetailProps {
  readonly name: Bytes;
  /** Undefined if the key has no value. */
  readonly entry: Entry | undefined;
  readonly mayWrite: boolean;
}

/** One key with its value, its revisions and its lease. */
export function Detail({ name, entry, mayWrite }: DetailProps): VNode {
  // As it was when the viewer asked to delete it.
  const [doomed, setDoomed] = useState<Entry | undefined>(undefined);
  return (
    <section class="card detail">
      <div class="row titled">
        <h2>
          <KeyText bytes={name} />
        </h2>
        {mayWrite && mayWriteKey(name) && entry && draft.value === undefined && (
          <>
            <button type="button" class="small" onClick={() => keepDraft(draftOf(entry))}>
              Edit
            </button>
            <button type="button" class="small" onClick={() => setDoomed(entry)}>
              Delete…
            </button>
          </>
        )}
      </div>
      {entry ? (
        <>
          <dl class="facts">
            {[
              ["Changed at revision", formatCount(entry.modRevision)],
              ["Created at revision", formatCount(entry.createRevision)],
              ["Version", formatCount(entry.version)],
              ["Lease", entry.lease ?? "none"],
            ].map(([term, text]) => (
              <div>
                <dt>{term}</dt>
                <dd>{text}</dd>
              </div>
            ))}
          </dl>
          <Value value={entry.value} />
        </>
      ) : (
        <p class="muted">This key has no value. If it gets one, you see it here.</p>
      )}
      {doomed && <DeleteDialog entry={doomed} onClose={() => setDoomed(undefined)} />}
    </section>
  );
}

/** What deleting one of Quorate's own keys does, by the first prefix that the key has. */
const consequences: readonly (readonly [prefix: Bytes, text: string])[] = [
  [
    "_quorate/locks/",
    "Deleting this key releases a lock, or ends a wait for it. The next caller may start while the present holder is still working.",
  ],
  [
    "_quorate/leaders/",
    "Deleting this key ends a leadership, or a wait for it. The next leader may start while the present one is still working.",
  ],
  [
    "_quorate/",
    "This key is Quorate's own. Deleting it can disturb the locks, presence, jobs or rate limits that rely on it.",
  ],
];

function DeleteDialog(props: { readonly entry: Entry; readonly onClose: () => void }): VNode {
  const { entry, onClose } = props;
  const [, consequence] = consequences.find(([prefix]) => entry.key.startsWith(prefix)) ?? [];
  const unanswered = useRef<Unanswered["current"]>(undefined);
  const run = async (signal: AbortSignal): Promise<string> => {
    const { succeeded, present } = await writeIf(entry, undefined, unanswered, signal);
    if (succeeded) return "The key was deleted.";
    if (present === undefined) return "The key was already gone.";
    throw new CallError({
      code: "precondition_failed",
      message: "the key was changed meanwhile, and is not deleted: look at its new value first",
      outcome: "not-applied",
    });
  };
  return (
    <Dialog title="Delete this key" action="Delete" isDangerous run={run} onClose={onClose}>
      <p>
        <KeyText bytes={entry.key} /> is deleted, unless it has changed since revision{" "}
        {formatCount(entry.modRevision)}.
      </p>
      {consequence !== undefined && <p class="notice warning">{consequence}</p>}
    </Dialog>
  );
}
