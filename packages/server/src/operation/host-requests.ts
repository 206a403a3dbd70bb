// What the command sends to a host, and what it gets back. `packages/server/FORMAT.md` lists the requests.
import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { JsonFields } from "@quorate/client/internal";
import { ignoreError, type NodeId, shown } from "@quorate/core";
import type { GroupSummary, HostStatus, RestoredName, SavedState } from "@quorate/host";
import { isPeerAddress } from "@quorate/node";
import type { Finding } from "@quorate/runtime";
import { decodeJson, integerFrom, listOf, objectOf, optional, text, whole } from "@quorate/wire";

/** What one host has gathered from all, for `quorate status`. */
export interface HostsAnswer {
  /** The host that answers. */
  readonly id: NodeId;
  readonly clusterId: string;
  readonly version: string;
  readonly pid: number;
  /** Whether the host that answers is ready. */
  readonly isReady: boolean;
  readonly hosts: readonly (HostStatus["hosts"][number] & {
    /** Whether the findings and the leaders of this host are included. */
    readonly hasAnswered: boolean;
  })[];
  readonly groups: readonly (HostStatus["groups"][number] & Pick<GroupSummary, "tone">)[];
  readonly findings: readonly Finding[];
}

/** A change of the hosts. */
export type HostChange =
  | { readonly kind: "add"; readonly id: NodeId; readonly address: string }
  | { readonly kind: "drain" | "remove"; readonly id: NodeId };

/** Parses a change of the hosts. Throws `invalid_argument`. */
export function decodeHostChange(bytes: Uint8Array): HostChange {
  const body = JsonFields.parse(bytes);
  const kind = body.require("kind", body.text("kind"));
  const id = body.require("id", body.integer("id", 1));
  const address = kind === "add" ? body.require("address", body.text("address")) : "";
  body.finish();
  if (kind === "drain" || kind === "remove") return { kind, id };
  if (kind !== "add") throw body.invalid("kind", `is ${shown(kind)}, must be add, drain or remove`);
  if (isPeerAddress(address)) return { kind, id, address };
  throw body.invalid("address", `is ${shown(address)}, must be HOST:PORT`);
}

/** The first line of the body of a restore. The contents of its states follow, one after another. */
interface RestoreHead extends RestoredName {
  readonly states: readonly Omit<SavedState, "content">[];
}

const headShape = objectOf<RestoreHead>({
  name: text,
  count: whole,
  copies: optional(whole),
  hosts: optional(listOf(integerFrom(1))),
  states: listOf(objectOf({ index: whole, term: whole, contentBytes: whole, checksum: whole })),
});

/** Parses the first line of a restore. Throws `invalid_argument`. */
export function decodeRestoreHead(line: string): RestoreHead {
  return decodeJson(line, "the first line", headShape, (problem) => {
    throw new ApiError("invalid_argument", problem);
  });
}

/** Enough for the most shards that a name can have. */
const headBytesMax = 2 * 1024 * 1024;
const chunkBytesMax = 1024 * 1024;

/** Reads the body of a restore only as fast as the hosts store it. */
export class RestoreBody {
  readonly #chunks: AsyncIterator<unknown>;
  #unread: Uint8Array = new Uint8Array(0);

  constructor(request: IncomingMessage) {
    this.#chunks = request[Symbol.asyncIterator]();
  }

  /** Reads the first line, and returns the arguments of `HostBackups.restore`. */
  async begin(): Promise<[RestoredName, SavedState[]]> {
    const { states, ...restored } = decodeRestoreHead(await this.#line());
    const saved = states.map((state, at) => ({
      ...state,
      content: () => this.#content(state.contentBytes, at === states.length - 1),
    }));
    return [restored, saved];
  }

  /** Discards the rest. The sender stops once it has the answer, which a closed connection could lose. */
  async discard(): Promise<void> {
    while ((await this.#chunks.next().catch(ignoreError))?.done === false);
  }

  async #line(): Promise<string> {
    const slices: Uint8Array[] = [];
    for (let bytes = 0; bytes <= headBytesMax;) {
      await this.#need();
      const end = this.#unread.indexOf(0x0a);
      bytes += this.#unread.length;
      slices.push(this.#take(end < 0 ? Infinity : end + 1));
      if (end >= 0) return Buffer.concat(slices).toString();
    }
    throw new ApiError("too_large", `the first line has more than ${headBytesMax} bytes`);
  }

  async *#content(bytes: number, isLast: boolean): AsyncGenerator<Uint8Array, void> {
    for (let left = bytes; left > 0; left -= chunkBytesMax) {
      const chunk = new Uint8Array(Math.min(left, chunkBytesMax));
      for (let size = 0; size < chunk.length;) {
        await this.#need();
        const slice = this.#take(chunk.length - size);
        chunk.set(slice, size);
        size += slice.length;
      }
      yield chunk;
    }
    // The restore is finished only after the end of the body, so a sender that has not ended it knows the outcome.
    if (isLast && (await this.#hasMore())) throw invalid("bytes follow the last state");
  }

  #take(bytesMax: number): Uint8Array {
    const slice = this.#unread.subarray(0, bytesMax);
    this.#unread = this.#unread.subarray(slice.length);
    return slice;
  }

  async #need(): Promise<void> {
    if (!(await this.#hasMore())) throw invalid("the body ends too early");
  }

  async #hasMore(): Promise<boolean> {
    while (this.#unread.length === 0) {
      const next = await this.#chunks.next().catch((cause: unknown) => {
        throw new ApiError("aborted", "the request was cut short", {
          outcome: "not-applied",
          cause,
        });
      });
      if (!(next.value instanceof Uint8Array)) return false;
      this.#unread = next.value;
    }
    return true;
  }
}

function invalid(message: string): ApiError {
  return new ApiError("invalid_argument", message);
}
