import { asError, RaftError } from "@quorate/core";
import { checkCallOptions } from "@quorate/runtime";
import {
  type Caller,
  checkRange,
  type GuardedStore,
  type RawPage,
  type RawWatch,
  type Revision,
  type ScanRequest,
  storedValueBytesMax,
  type StoreReadOptions,
  type WatchBatch,
  type WatchBudget,
  WatchQueue,
  type WatchRequest,
} from "@quorate/store";
import type { Remote } from "../link/link.ts";
import { sizeOf } from "../link/packing.ts";
import { type CallRule, mapCalls, type PlainCalls } from "./calls.ts";
import {
  type AnyOptions,
  type Facts,
  type Handle,
  handingOver,
  type SentOptions,
  sentOptions,
  type StoreProtocol,
} from "./protocol.ts";
import type { SharedReads } from "./shared-reads.ts";
import type { WriteQueue } from "./write-queue.ts";

/** What the calls to a store on the other side of a link need. */
export interface RemoteStoreDeps {
  readonly remote: Remote<StoreProtocol>;
  readonly reads: SharedReads;
  readonly writes: WriteQueue;
  readonly commandBytesMax: number;
  /** Lets watches share the copies of large revisions. The member has counted them in its own budget. */
  readonly watchBudget: WatchBudget;
  newHandle(): Handle;
  /** Keeps the process alive until the returned function is called. */
  hold(): () => void;
  /** Asks how far the watches have come while only other keys changed. */
  watchRevisions(): Facts["watchRevisions"];
  /** Calls `drop` once `owner` is garbage, if the platform can tell. */
  readonly onCollected: ((owner: object, drop: () => void) => void) | undefined;
}

const noOptions = {};
const ofRange = { checkLarge: checkRange };

/** Returns the function that makes one call with the permissions of `who`. */
function callerOf(deps: RemoteStoreDeps, who: Caller | undefined) {
  return <Name extends keyof StoreProtocol>(
    name: Name,
    rule: Partial<CallRule>,
    first: unknown,
    second: unknown,
    options: AnyOptions = noOptions,
  ): Promise<ReturnType<StoreProtocol[Name]>> => {
    try {
      const sent = sentOptions(options);
      const { signal } = options;
      const bytes = sizeOf(first, storedValueBytesMax);
      if (bytes > storedValueBytesMax) rule.checkLarge?.(first, deps.commandBytesMax);
      const send = (operand: unknown, left: SentOptions) => {
        const args = second === undefined ? [who, left, operand] : [who, left, operand, second];
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- all these calls have this form
        return deps.remote.call(name, args as Parameters<StoreProtocol[Name]>, signal);
      };
      if (rule.timing !== "write") return send(first, sent);
      const { isEssential } = rule;
      return deps.writes.add({ operand: first, bytes, sent, signal, isEssential, send });
    } catch (error) {
      return Promise.reject(asError(error));
    }
  };
}

/** Returns the calls of a store on the other side of a link, with the permissions of `who`. */
export function remoteCalls(
  deps: RemoteStoreDeps,
  who: Caller | undefined,
): Required<Omit<GuardedStore, "close">> {
  const call = callerOf(deps, who);
  const plain = mapCalls<PlainCalls>((name, rule) =>
    rule.operandCount === 1
      ? (first, options) => call(name, rule, first, undefined, options)
      : (first, second, options) => call(name, rule, first, second, options),
  );

  async function* pages(
    handle: Handle,
    request: ScanRequest,
    options: StoreReadOptions = noOptions,
  ): AsyncGenerator<RawPage, undefined> {
    try {
      let page = await call("scan", ofRange, request, handle, options);
      while (page !== undefined) {
        const { more } = page;
        yield page;
        if (!more) return;
        const refusal = checkCallOptions(options);
        if (refusal !== undefined) throw refusal;
        page = await deps.remote.call("nextPage", [handle], options.signal);
      }
    } finally {
      deps.remote.tell("drop", [handle]);
    }
  }

  return {
    ...plain,
    range(request, options = noOptions) {
      const read = (): Promise<RawPage> => plain.range(request, options);
      // Callers with other rights may get other answers.
      return who === undefined ? deps.reads.range(request, options, read) : read();
    },
    scan(request, options) {
      const handle = deps.newHandle();
      const scan = handingOver(pages(handle, request, options));
      // A scan that its reader abandons would otherwise keep an old state in the member's memory.
      deps.onCollected?.(scan, dropper(deps.remote, handle));
      return scan;
    },
    async watch(request, options) {
      const handle = deps.newHandle();
      try {
        const revision = await call("watch", ofRange, request, handle, options);
        return new RemoteWatch(deps, handle, request, revision);
      } catch (error) {
        deps.remote.tell("drop", [handle]);
        throw error;
      }
    },
  };
}

/** A closure beside the scan would share its scope, and so keep it from being collected. */
function dropper(remote: Remote<StoreProtocol>, handle: Handle): () => void {
  return () => remote.tell("drop", [handle]);
}

/** A watch that asks for one batch at a time, so that a slow or blocked reader queues nothing. */
class RemoteWatch implements RawWatch {
  readonly #deps: RemoteStoreDeps;
  readonly #handle: Handle;
  readonly #release: (() => void) | undefined;
  /** Each batch passes through it, and so takes the changes that another watch already has. */
  readonly #queue: WatchQueue;
  #revision: Revision;
  #batchCount = 0;
  /** Resolves the pending `next`, if there is one. */
  #resolve: ((batch: undefined) => void) | undefined;
  #end: { readonly error: Error | undefined } | undefined;

  constructor(deps: RemoteStoreDeps, handle: Handle, request: WatchRequest, revision: Revision) {
    this.#deps = deps;
    this.#handle = handle;
    this.#queue = new WatchQueue(deps.watchBudget, { ...request }, Infinity);
    this.#revision = revision;
    this.#release = request.isBackground === true ? undefined : deps.hold();
  }

  get revision(): Revision {
    if (this.#resolve === undefined) return this.#revision;
    const [batchCount, revision = 0] = this.#deps.watchRevisions().get(this.#handle) ?? [];
    // With another count, a batch is on its way, whose changes the member's revision includes.
    if (batchCount === this.#batchCount) this.#revision = Math.max(this.#revision, revision);
    return this.#revision;
  }

  next(): Promise<WatchBatch | undefined> {
    return new Promise((resolve, reject) => {
      if (this.#end?.error !== undefined) throw this.#end.error;
      if (this.#end !== undefined) return resolve(undefined);
      if (this.#resolve !== undefined) {
        throw new RaftError("invalid_argument", "a watch has one reader at a time");
      }
      this.#resolve = resolve;
      this.#queue.beginRead();
      const onBatch = (batch: WatchBatch | undefined): void => {
        if (this.#end !== undefined || batch === undefined) return this.close();
        this.#resolve = undefined;
        this.#batchCount += 1;
        this.#revision = batch.revision;
        resolve(this.#queue.pass(batch));
      };
      this.#deps.remote.waitFor("nextChanges", [this.#handle]).then(onBatch, (error: unknown) => {
        reject(asError(error));
        this.#finish(asError(error));
      });
    });
  }

  close(): void {
    this.#finish(undefined);
  }

  #finish(error: Error | undefined): void {
    if (this.#end !== undefined) return;
    this.#end = { error };
    this.#resolve?.(undefined);
    this.#resolve = undefined;
    this.#queue.close();
    this.#release?.();
    this.#deps.remote.tell("drop", [this.#handle]);
  }
}
