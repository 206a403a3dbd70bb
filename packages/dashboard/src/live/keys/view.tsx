import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CallError, isDenial } from "../calls/call.ts";
import { writable } from "../calls/rights.ts";
import { leaveCount, login, token } from "../calls/token.ts";
import { useWhileVisible } from "../calls/visible.ts";
import { sentence } from "../calls/words.ts";
import { type Bytes, fieldIn, queryOf } from "./bytes.ts";
import { Detail } from "./detail.tsx";
import { draft, keepDraft, newDraft } from "./draft.ts";
import { Editor } from "./editor.tsx";
import { follow, type KeysView } from "./follow.ts";
import { KeyList, PrefixField } from "./list.tsx";
import type { KeysLocation } from "./store.ts";

/** The keys of the store as they change: a page of them, and the value of one. */
export function Keys({ mayWrite }: { readonly mayWrite: boolean }): VNode {
  const [place, go] = usePlace();
  const { sight, error } = useSight(place);
  const side = useRef<HTMLDivElement>(null);
  const shownKey = sight?.place.key ?? "";
  useLayoutEffect(() => {
    // On a narrow screen the value is below the list.
    if (shownKey !== "") side.current?.scrollIntoView({ block: "nearest" });
  }, [shownKey]);
  const begin = (): void => keepDraft(newDraft(place.prefix));
  const end = (key?: Bytes): void => {
    keepDraft(undefined);
    if (key !== undefined) go({ key });
  };
  if (error?.code === "unsupported_version") return <OldFormat error={error} />;
  return (
    <>
      {error && (
        <p role="alert" class="notice warning">
          <strong>The keys cannot be followed now{sight && ", so those below may be old"}.</strong>{" "}
          {sentence(error.message)}{" "}
          {error.code === "permission_denied"
            ? "Enter a prefix that you may read."
            : "The page keeps trying."}
        </p>
      )}
      <div class="split">
        <section class="card">
          <div class="row titled">
            <h2>Keys</h2>
            {mayWrite && writable.value?.length !== 0 && draft.value === undefined && (
              <button type="button" class="small" onClick={begin}>
                New key
              </button>
            )}
          </div>
          <PrefixField prefix={place.prefix} onChange={(prefix) => go({ prefix, from: "" })} />
          {sight && <KeyList sight={sight} chosen={place.key} go={go} />}
        </section>
        <div class="stack side" ref={side}>
          {mayWrite && draft.value && <Editor draft={draft.value} onEnd={end} />}
          {shownKey === "" ? (
            <p class="card muted">Choose a key to see its value, and to watch it change.</p>
          ) : sight?.isRefused === true ? (
            <p role="alert" class="notice warning">
              You may not read the chosen key.
            </p>
          ) : (
            <Detail key={shownKey} name={shownKey} entry={sight?.entry} mayWrite={mayWrite} />
          )}
        </div>
      </div>
    </>
  );
}

function OldFormat({ error }: { readonly error: CallError }): VNode {
  return (
    <section class="card gate">
      <h2>Keys cannot be listed yet</h2>
      <p>{sentence(error.message)}</p>
      <p class="muted">
        They appear here once the group has switched. Until then, use <code>quorate get</code> and{" "}
        <code>quorate put</code>.
      </p>
    </section>
  );
}

function placeInAddress(): KeysLocation {
  const field = (name: string): Bytes => fieldIn(location.hash, name);
  return { prefix: field("prefix"), from: field("from"), key: field("key") };
}

/** The place, which the address keeps, and the function that changes it. */
function usePlace(): [KeysLocation, (change: Partial<KeysLocation>) => void] {
  const [place, setPlace] = useState(placeInAddress);
  useEffect(() => {
    const adopt = (): void => setPlace(placeInAddress());
    addEventListener("hashchange", adopt);
    return () => removeEventListener("hashchange", adopt);
  }, []);
  const [viewer] = useState(leaveCount.peek());
  const go = (change: Partial<KeysLocation>): void => {
    // A call may end after the viewer has left.
    if (!location.hash.startsWith("#keys") || viewer !== leaveCount.peek()) return;
    const next = { ...placeInAddress(), ...change };
    const query = queryOf(next);
    history.replaceState(history.state, "", `#keys${query && "&"}${query}`);
    setPlace(next);
  };
  return [place, go];
}

interface Seen {
  readonly sight?: KeysView | undefined;
  readonly error?: CallError;
}

function useSight(place: KeysLocation): Seen {
  const [seen, setSeen] = useState<Seen>({});
  const on = {
    sight: (sight: KeysView) => setSeen({ sight }),
    failure: (error: CallError) =>
      setSeen(({ sight }) => (isDenial(error) ? { error } : { sight, error })),
  };
  useWhileVisible((signal) => follow(place, on, signal), [place, token.value, login.value]);
  return seen;
}
