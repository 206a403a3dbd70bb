import { assert, at } from "@quorate/core";

/** How a call ended, as far as its client knows. */
export type CallEnd<Output> =
  /** The call took effect, with this result, at some time between its start and `order`. */
  | { readonly kind: "ok"; readonly output: Output; readonly order: number }
  /** The call never took effect and never will. */
  | { readonly kind: "fail"; readonly order: number }
  /** The call may have taken effect at any time after its start, may still do so, or may never. */
  | { readonly kind: "unknown" };

/**
 * One call by a client. Orders number the calls and ends of a history in real time, starting with 0. No two
 * are equal, and only their relative order matters.
 */
export interface Operation<Input, Output> {
  /** The position among the operations of the history, ordered by their calls, starting with 0. */
  readonly id: number;
  readonly client: number;
  /** The object that the operation concerns. Objects are independent of one another. */
  readonly key: string;
  readonly input: Input;
  /** The position of the call in the order of all calls and ends. */
  readonly order: number;
  readonly end: CallEnd<Output>;
}

/** What clients did with a service and what they were told, ordered by their calls. */
export type History<Input, Output> = readonly Operation<Input, Output>[];

/** Records what clients do while they do it. */
export class HistoryRecorder<Input, Output> {
  readonly #operations: Operation<Input, Output>[] = [];
  readonly #isOpen: boolean[] = [];
  #order = 0;

  /** How many calls and ends were recorded, which is also the order of the next one. */
  get eventCount(): number {
    return this.#order;
  }

  /**
   * Records that `client` makes a call, and returns the id of the operation. A client may have
   * several calls in progress.
   */
  invoke(client: number, key: string, input: Input): number {
    const id = this.#operations.length;
    const order = this.#nextOrder();
    this.#operations.push({ id, client, key, input, order, end: { kind: "unknown" } });
    this.#isOpen.push(true);
    return id;
  }

  /** Records that the operation `id` took effect, and returned `output`. */
  ok(id: number, output: Output): void {
    this.#end(id, { kind: "ok", output, order: this.#nextOrder() });
  }

  /** Records that the operation `id` certainly had no effect. */
  fail(id: number): void {
    this.#end(id, { kind: "fail", order: this.#nextOrder() });
  }

  /**
   * Records that the client stopped waiting for the operation `id`, so its outcome is unknown. An
   * operation that never ends is treated in the same way.
   */
  unknown(id: number): void {
    this.#nextOrder();
    this.#end(id, { kind: "unknown" });
  }

  /** What has happened so far; operations in progress have an unknown outcome. */
  history(): History<Input, Output> {
    return [...this.#operations];
  }

  #nextOrder(): number {
    this.#order += 1;
    return this.#order - 1;
  }

  #end(id: number, end: CallEnd<Output>): void {
    assert(this.#isOpen[id] === true, "an operation ends once, after its call");
    this.#isOpen[id] = false;
    this.#operations[id] = { ...at(this.#operations, id), end };
  }
}
