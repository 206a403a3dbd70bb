import { ApiError } from "@quorate/client";
import { type Relay, setRelay } from "@quorate/client/internal";
import { DirectoryListener, replicaLabel, type Warn } from "@quorate/node";
import { type Companion, isForWitness, type Replica } from "@quorate/runtime";
import { GroupOverview } from "@quorate/server/internal";

/**
 * What a replica of `startReplica` is operated with: the socket for the command, and the way in for the
 * dashboard. Until somebody uses one of them, no HTTP is loaded and nothing is measured.
 */
export class ReplicaOperation<Query, Answer> {
  /** What to start the replica with. */
  readonly companion: Companion<Query, Answer> | undefined;
  readonly #warn: Warn;
  /** The overview of the group, or why there is none. */
  readonly #overview: GroupOverview | string;
  readonly #closed = new AbortController();
  #listener: DirectoryListener | undefined;

  /** `options` are those that the program has given to `startReplica`. */
  constructor(
    options: {
      readonly companion?: Companion<Query, Answer> | undefined;
      readonly dataDir: string;
    },
    warn: Warn,
  ) {
    const overview = whyUnshown(options) ?? new GroupOverview();
    this.#warn = warn;
    this.#overview = overview;
    this.companion = typeof overview === "string" ? options.companion : overview.companion();
  }

  /** Offers `replica` to the dashboard, and to the command if there is a `dataDir`. Never rejects. */
  async attach(replica: Replica<Query, Answer>, dataDir: string | undefined): Promise<void> {
    let relay: Relay | undefined;
    setRelay(replica, async (request) => {
      const { relayToOperate } = await import("./http.ts");
      const overview = this.#overview;
      if (typeof overview === "string" && request.path.startsWith("/v1/group")) {
        throw new ApiError("not_implemented", overview);
      }
      const shown = typeof overview === "string" ? undefined : overview;
      relay ??= relayToOperate(
        replica,
        { overview: shown, onDefect: this.#warn },
        this.#closed.signal,
      );
      return relay(request);
    });
    if (dataDir === undefined || this.#closed.signal.aborted) return;
    this.#listener = new DirectoryListener(async (common) => {
      const { createOperationServer } = await import("./http.ts");
      return createOperationServer(replica, common);
    }, this.#warn);
    await this.#listener.listen(dataDir, replicaLabel, this.#warn);
  }

  /** Removes the socket, and ends the dashboard's streams. Never rejects. */
  async close(): Promise<void> {
    this.#closed.abort();
    await this.#listener?.close();
  }
}

/** Members exchange their reports through their companions, and a program's own could stop at such a question. */
function whyUnshown(given: { readonly companion?: unknown }): string | undefined {
  if (isForWitness(given)) return "a witness cannot show its group: use another member";
  if (given.companion === undefined) return undefined;
  return "a replica with the option companion cannot show its group: use quorate status";
}
