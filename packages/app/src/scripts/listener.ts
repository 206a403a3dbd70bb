import type { Socket } from "node:net";
import { ignoreError, RaftError } from "@quorate/core";
import { GuestClock, listenInDirectory, type Warn, warnThrough } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import type { InstanceHttpServer } from "@quorate/server/internal";
import type { ApplicationMember } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { labelOf } from "./label.ts";

/**
 * A member that has not opened after this time, in milliseconds, is probably waiting for its group.
 * It then gets its socket already, so that `quorate status` can say what it waits for.
 */
const earlyMs = 2000;
/** How long a connection may take to send its first byte, in milliseconds. */
const firstByteMs = 10_000;
/** How many connections may be open. */
const connectionCountMax = 1024;

/**
 * The HTTP interface of a member at a socket in its data directory, for scripts and commands. It keeps no
 * process alive, and loads the server at the first request. If the directory cannot hold the socket, the
 * member warns and does without, and a script is told that it finds none.
 *
 * A member has one if `defaultStore`, `schedule`, or `openStore` with `discover` has opened its store. The
 * application's thread serves it, so a script's calls wait while the application blocks.
 *
 * The command and `connectStore` already speak that interface, so the socket is only one more kind of
 * endpoint. The mode of its folder takes the place of tokens, since whoever can enter that folder can read
 * the log. The store's users apply as at any port, so that access is decided in one place.
 */
export class MemberListener {
  readonly #options: AnyStoreOptions;
  readonly #warn: Warn;
  readonly #scope = new Scope(new GuestClock());
  /** The connections that the server does not have yet. */
  readonly #waiting = new Set<Socket>();
  #listening: Promise<(() => Promise<void>) | undefined> | undefined;
  #server: Promise<InstanceHttpServer> | undefined;
  #running: ApplicationMember | undefined;
  #lastWarning: string | undefined;

  /** Throws `invalid_options` if `onError` is no function. */
  constructor(options: AnyStoreOptions) {
    this.#options = options;
    this.#warn = warnThrough(options.onError);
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
    this.#dropServer();
    running.stopped.addEventListener("abort", () => void this.close());
    await this.#listen(this.#warn);
  }

  /** Removes the socket, and ends its connections. Never rejects, and is safe to call again. */
  async close(): Promise<void> {
    this.#scope.stop();
    this.#dropServer();
    for (const socket of this.#waiting) socket.destroy();
    const remove = await this.#listening;
    await remove?.();
  }

  async #listen(onFailure: (error: unknown) => void): Promise<void> {
    const { dataDir } = this.#options;
    if (!this.#scope.isRunning || dataDir === undefined) return;
    const accept = (socket: Socket): void => this.#onConnection(socket);
    const listen = async (): Promise<() => Promise<void>> =>
      listenInDirectory(dataDir, labelOf(this.#options), accept, this.#warn);
    this.#listening = Promise.resolve(this.#listening).then(
      (remove) =>
        remove ??
        listen().catch((error: unknown) => {
          onFailure(error);
          return undefined;
        }),
    );
    await this.#listening;
  }

  /** Those who only look whether the member is alive send nothing, and so load nothing. */
  #onConnection(socket: Socket): void {
    const hangUp = (): void => void socket.destroy();
    socket.unref().on("error", hangUp);
    if (this.#waiting.size >= connectionCountMax || !this.#scope.isRunning) return hangUp();
    this.#waiting.add(socket);
    socket.once("close", () => this.#waiting.delete(socket));
    socket.setTimeout(firstByteMs).once("timeout", hangUp).once("end", hangUp);
    socket.once("data", (first: Uint8Array) => {
      socket.setTimeout(0).off("timeout", hangUp).off("end", hangUp);
      socket.pause().unshift(first);
      this.#handOver(socket).catch((error: unknown) => {
        hangUp();
        this.#warn(error);
      });
    });
  }

  async #handOver(socket: Socket): Promise<void> {
    const starting = (this.#server ??= this.#newServer());
    const server = await starting;
    if (socket.destroyed) return;
    if (starting !== this.#server) return this.#handOver(socket);
    this.#waiting.delete(socket);
    server.accept(socket);
    socket.resume();
  }

  async #newServer(): Promise<InstanceHttpServer> {
    const running = this.#running;
    const { newSocketServer } = await import("./server.ts");
    const waitsFor = (): string => this.#waitsFor();
    return newSocketServer({ running, waitsFor, connectionCountMax, warn: this.#warn });
  }

  #waitsFor(): string {
    const told = this.#lastWarning === undefined ? "" : `, and has last said: ${this.#lastWarning}`;
    return `it is looking for its group${told}`;
  }

  #dropServer(): void {
    this.#server?.then((server) => server.close()).catch(ignoreError);
    this.#server = undefined;
  }
}
