// Calls that share a signal on one side of a link share one on the other side too, since a member puts
// only such writes into one entry.
import { RaftError } from "@quorate/core";
import { type AbortSignalLike, listen, StopSignal } from "@quorate/runtime";

/** The signal of calls that are under way, and its number on the link. */
export interface SentSignal {
  readonly id: number;
  readonly signal: AbortSignalLike;
  readonly unlisten: () => void;
  callCount: number;
}

/** The signals of the calls that one side has made. */
export class SentSignals {
  readonly #sent = new Map<AbortSignalLike, SentSignal>();
  readonly #onAbort: (id: number) => void;
  #lastId = 0;

  constructor(onAbort: (id: number) => void) {
    this.#onAbort = onAbort;
  }

  /** Listens to `signal` for one more call, until `release`. Throws `invalid_argument`. */
  use(signal: AbortSignalLike): SentSignal {
    let sent = this.#sent.get(signal);
    if (sent === undefined) {
      const id = ++this.#lastId;
      const unlisten = listen(signal, () => this.#onAbort(id));
      if (unlisten instanceof RaftError) throw unlisten;
      this.#sent.set(signal, (sent = { id, signal, unlisten, callCount: 0 }));
    }
    sent.callCount += 1;
    return sent;
  }

  release(sent: SentSignal): void {
    if (--sent.callCount > 0) return;
    this.#sent.delete(sent.signal);
    sent.unlisten();
  }
}

/** The signals that stand in for those of the other side, while its calls are being served. */
export class ServedSignals {
  readonly #served = new Map<number, { readonly signal: StopSignal; callCount: number }>();

  /** Returns the signal `id` for one more call, until `release`. */
  use(id: number): StopSignal {
    const served = this.#served.get(id) ?? { signal: new StopSignal(), callCount: 0 };
    this.#served.set(id, served);
    served.callCount += 1;
    return served.signal;
  }

  release(id: number): void {
    const served = this.#served.get(id);
    if (served !== undefined && --served.callCount === 0) this.#served.delete(id);
  }

  abort(id: number): void {
    this.#served.get(id)?.signal.abort();
  }
}
