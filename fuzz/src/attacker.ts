import net from "node:net";
import tls from "node:tls";

/** How to connect: in plain text, or over TLS with these credentials. */
export interface Transport {
  readonly port: number;
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
}

/** The maximum time that an attack waits for anything, in milliseconds. */
const waitMs = 5_000;

/** A connection of an attacker, which sends whatever it likes, and receives the answers. */
export class Attack {
  readonly #socket: net.Socket;
  #received = "";
  #isOver = false;
  #wake: () => void = () => {};

  private constructor(socket: net.Socket) {
    this.#socket = socket;
    socket.on("data", (chunk: Buffer) => {
      // Only the last part is kept, since listeners count answers as they arrive.
      this.#received = (this.#received + chunk.toString("latin1")).slice(-65_536);
      this.#onData(chunk);
      this.#wake();
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#isOver = true;
      this.#wake();
    });
  }

  #onData: (chunk: Buffer) => void = () => {};

  /** Connects. Resolves even if that fails; the attack is then already over. */
  static async open(transport: Transport): Promise<Attack> {
    const { port } = transport;
    const socket =
      transport.tls === undefined
        ? net.connect({ host: "127.0.0.1", port })
        : tls.connect({
            host: "127.0.0.1",
            port,
            ...transport.tls,
            checkServerIdentity: () => undefined,
          });
    const attack = new Attack(socket);
    let isReady = false;
    socket.once(transport.tls === undefined ? "connect" : "secureConnect", () => {
      isReady = true;
      attack.#wake();
    });
    await attack.until(() => isReady);
    return attack;
  }

  /** Whether the connection has ended. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** The last part of what was received, as Latin-1. */
  get received(): string {
    return this.#received;
  }

  /** Passes everything that is received to `listener`. */
  listen(listener: (chunk: Buffer) => void): void {
    this.#onData = listener;
  }

  /** Sends `bytes`. Resolves once they have been accepted, the connection has ended, or the time is up. */
  async send(bytes: Uint8Array): Promise<void> {
    if (this.#isOver) return;
    let isTaken = false;
    this.#socket.write(bytes, () => {
      isTaken = true;
      this.#wake();
    });
    await this.until(() => isTaken);
  }

  /**
   * Waits until `condition` holds, the connection has ended, or the time is up. The condition is checked
   * whenever something happens.
   */
  async until(condition: () => boolean): Promise<void> {
    const deadline = performance.now() + waitMs;
    while (!condition() && !this.#isOver && performance.now() < deadline) {
      await new Promise<void>((done) => {
        const timer = setTimeout(done, deadline - performance.now());
        this.#wake = () => {
          clearTimeout(timer);
          done();
        };
      });
    }
  }

  /** Ends the connection, cleanly or not. */
  close(isOrderly: boolean): void {
    if (isOrderly) this.#socket.end();
    this.#socket.destroy();
  }
}
