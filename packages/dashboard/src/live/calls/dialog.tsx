import { signal as signalOf } from "@preact/signals";
import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CallError, callErrorOf } from "./call.ts";
import { leaveCount } from "./token.ts";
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

/** The last failure of each write whose form had disappeared, by the title of the write. */
const missed = signalOf<ReadonlyMap<string, CallError>>(new Map());

function dismiss(title: string | undefined): void {
  missed.value = new Map([...missed.peek()].filter(([other]) => other !== title));
}

// The titles name keys.
leaveCount.subscribe(() => (missed.value = new Map()));

/**
 * Keeps the state of a form's calls. A call goes on if the form disappears. A form that writes gives a
 * `title`, under which `MissedFailures` then reports the failure.
 */
export function useAttempt(title?: string): Attempt {
  const running = useRef<AbortController | undefined>(undefined);
  const isGone = useRef(false);
  useLayoutEffect(() => () => void (isGone.current = true), []);
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<CallError | undefined>(undefined);
  const start: Attempt["start"] = (work) => {
    if (running.current !== undefined) return;
    running.current = new AbortController();
    setBusy(true);
    setError(undefined);
    dismiss(title);
    const viewer = leaveCount.peek();
    void work(running.current.signal)
      .catch((thrown: unknown) => {
        const failure = callErrorOf(thrown);
        if (!isGone.current) setError(failure);
        else if (title !== undefined && viewer === leaveCount.peek()) {
          missed.value = new Map(missed.peek()).set(title, failure);
        }
      })
      .finally(() => {
        running.current = undefined;
        setBusy(false);
      });
  };
  return { isBusy, error, start, abort: () => running.current?.abort() };
}

/** Why a write failed, and whether it may have had an effect all the same. */
export function Failure(props: { readonly error: CallError; readonly title?: string }): VNode {
  const { error, title } = props;
  return (
    <p role="alert" class="notice error">
      {title !== undefined && (
        <strong>
          <bdi>{title}</bdi>:{" "}
        </strong>
      )}
      {sentence(error.message)}{" "}
      {error.outcome === "unknown" && (
        <strong>The outcome is unknown: this may have taken effect, or may yet. </strong>
      )}
      <code>{error.code}</code>{" "}
      {title !== undefined && (
        <button type="button" class="small" onClick={() => dismiss(title)}>
          Dismiss
        </button>
      )}
    </p>
  );
}

/** The writes that failed after the viewer had left their forms. */
export function MissedFailures(): VNode | null {
  if (missed.value.size === 0) return null;
  return (
    <div class="stack missed">
      {[...missed.value].map(([title, error]) => (
        <Failure key={title} {...{ title, error }} />
      ))}
    </div>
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
  /** What holds `run` up, as far as that is known. Shown while the dialog waits, or its outcome is unknown. */
  readonly waitReasons?: readonly string[];
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog that asks before it calls the node, and then tells how that went. */
export function Dialog(props: DialogProps): VNode {
  const dialog = useRef<HTMLDialogElement>(null);
  const closer = useRef<HTMLButtonElement>(null);
  const titleId = useId();
  const { isBusy, error, start, abort } = useAttempt(props.title);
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
        {(isBusy || error?.outcome === "unknown") &&
          props.waitReasons?.map((reason) => <p class="muted">{reason}</p>)}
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
