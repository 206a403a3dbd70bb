import { ignoreError, RaftError } from "@quorate/core";
import {
  DirectoryListener,
  GuestClock,
  type SocketServer,
  type Warn,
  warnThrough,
} from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { HttpServerOptions } from "@quorate/server";
import type { ApplicationMember } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { labelOf } from "./label.ts";

/**
 * A member that has not opened after this time, in milliseconds, is probably waiting for its group.
 * It then gets its socket already, so that `quorate status` can say what it waits for.
 */
const earlyMs = 2000;

/**
 * The socket of a member of the store, for scripts and commands. If the directory cannot hold the socket, the
 * member warns and does without, and a script is told that it finds none.
 *
 * A member has one if `defaultStore`, `schedule`, or `openStore` with `discover` has opened its store. The
 * application's thread serves it, so a script's calls wait while the application blocks. The store's users
 * apply as at any port, so that access is decided in one place.
 */
export class MemberListener {
  readonly #options: AnyStoreOptions;
  readonly #warn: Warn;
  readonly #scope = new Scope(new GuestClock());
  readonly #listener: DirectoryListener;
  #running: ApplicationMember | undefined;
  #lastWarning: string | undefined;

  /** Throws `invalid_options` if `onError` is no function. */
  constructor(options: AnyStoreOptions) {
    this.#options = options;
    this.#warn = warnThrough(options.onError);
    this.#listener = new DirectoryListener((common) => this.#newServer(common), this.#warn);
    // This attempt fails if the start is so slow that there is no directory yet.
    void this.#scope.sleep(earlyMs, { keepAlive: false }).then(() => this.#listen(ignoreError));
  }

  /** Takes the place of `onError`. Until a member has opened, its warnings are all that it tells. */
  readonly warn: Warn = (error, job) => {
    if (error instanceof RaftError) this.#lastWarning = error.reason;
    this.#warn(error, job);
  };

  /** Serves the member from now on, until it stops. Never rejects. */
  async attach(running: ApplicationMember): Promise<void> {
    this.#running = running;
    this.#listener.dropServer();
    running.stopped.addEventListener("abort", () => void this.close());
    await this.#listen(this.#warn);
  }

  /** Removes the socket, and ends its connections. Never rejects, and is safe to call again. */
  close(): Promise<void> {
    this.#scope.stop();
    return this.#listener.close();
  }

  async #listen(onFailure: (error: unknown) => void): Promise<void> {
    const { dataDir } = this.#options;
    if (dataDir === undefined) return;
    await this.#listener.listen(dataDir, labelOf(this.#options), onFailure);
  }

  async #newServer(common: HttpServerOptions): Promise<SocketServer> {
    const running = this.#running;
    const { newSocketServer } = await import("./server.ts");
    return newSocketServer(common, running, () => this.#waitsFor());
  }

  #waitsFor(): string {
    const told = this.#lastWarning === undefined ? "" : `, and has last said: ${this.#lastWarning}`;
    return `it is looking for its group${told}`;
  }
}
