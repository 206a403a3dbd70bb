import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CallError, callErrorOf } from "./call.ts";
import { sentence } from "./words.ts";

/** The calls that a form makes, one at a time. */
export interface Attempt {
  readonly isBusy: boolean;
  /** Why the last one failed. */
  readonly error: CallError | undefined;
  /** Does nothing while another one is under way. */
  readonly start: (work: (signal: AbortSignal) => Promise<void>) => void;
  /** Stops waiting for the one that is under way. */
  readonly abort: () => void;
}

/** Keeps the state of a form's calls. A call goes on if the form disappears. */
export function useAttempt(): Attempt {
  const running = useRef<AbortController | undefined>(undefined);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const start: Attempt["start"] = (work) => {
    if (running.current !== undefined) return;
    running.current = new AbortController();
    setBusy(true);
    setError(undefined);
    void work(running.current.signal)
      .catch((thrown: unknown) => setError(callErrorOf(thrown)))
      .finally(() => {
        running.current = undefined;
        setBusy(false);
      });
  };
  return { isBusy, error, start, abort: () => running.current?.abort() };
}

/** Why a write failed, and whether it may have had an effect all the same. */
export function Failure({ error }: { readonly error: CallError }): VNode {
  return (
    <p role="alert" class="notice error">
      {sentence(error.message)}{" "}
      {error.outcome === "unknown" && (
        <strong>The outcome is unknown: this may have taken effect, or may yet. </strong>
      )}
      <code>{error.code}</code>
    </p>
  );
}

interface DialogProps {
  readonly title: string;
  /** The label of the button that calls `run`. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** Whether `run` is called once as soon as the dialog opens. */
  readonly runsAtOnce?: boolean;
  /** Resolves with what was done, or with nothing if the dialog goes on. */
  readonly run: (signal: AbortSignal) => Promise<string | undefined>;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog that asks before it calls the node, and then tells how that went. */
export function Dialog(props: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const closer = useRef<HTMLButtonElement>(null);
  const titleId = useId();
  const { isBusy, error, start, abort } = useAttempt();
  const [done, setDone] = useState<string | undefined>(undefined);
  const submit = (): void => start(async (signal) => setDone(await props.run(signal)));
  useLayoutEffect(() => {
    dialog.current?.showModal();
    if (props.runsAtOnce === true) submit();
  }, []);
  useLayoutEffect(() => {
    if (done !== undefined) closer.current?.focus();
  }, [done]);
  const leave = (event: Event): void => {
    event.preventDefault();
    if (isBusy) abort();
    else dialog.current?.close();
  };
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onCancel={leave} onClose={props.onClose}>
      <form
        class="stack"
        onSubmit={(event) => {
          event.preventDefault();
          submit();
        }}
      >
        <h2 id={titleId}>{props.title}</h2>
        {done === undefined && (
          <fieldset class="stack" disabled={isBusy}>
            {props.children}
          </fieldset>
        )}
        {error && <Failure error={error} />}
        <p role="status">{isBusy ? "Waiting for the group…" : done}</p>
        <div class="row ends">
          <button type="button" ref={closer} onClick={leave}>
            {isBusy ? "Stop waiting" : (done ?? error) === undefined ? "Cancel" : "Close"}
          </button>
          {done === undefined && (
            <button
              class={props.isDangerous === true ? "danger" : "primary"}
              aria-disabled={isBusy}
              // The second half of a double click must not confirm what the first has just shown.
              onClick={(event) => event.detail > 1 && event.preventDefault()}
            >
              {props.action}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}
