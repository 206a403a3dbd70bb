import type { StateMachine } from "./driver.ts";

type Command = readonly [kind: "put" | "append", key: string, text: string];

/** The state machine of this service: a text for each key. */
export class Texts implements StateMachine {
  #texts = new Map<string, string>();

  get(key: string): string | undefined {
    return this.#texts.get(key);
  }

  /** Returns the key's new text. */
  apply(command: Uint8Array): string {
    // oxlint-disable-next-line typescript/no-unsafe-assignment -- encodeCommand has made these bytes
    const [kind, key, text]: Command = JSON.parse(new TextDecoder().decode(command));
    const next = kind === "append" ? (this.get(key) ?? "") + text : text;
    this.#texts.set(key, next);
    return next;
  }

  snapshot(): Uint8Array {
    return Buffer.from(JSON.stringify([...this.#texts]));
  }

  restore(state: Uint8Array): void {
    // oxlint-disable-next-line typescript/no-unsafe-assignment -- snapshot has made these bytes
    const pairs: [string, string][] = JSON.parse(new TextDecoder().decode(state));
    this.#texts = new Map(pairs);
  }
}

/** Returns the bytes to propose. */
export function encodeCommand(...command: Command): Uint8Array {
  return Buffer.from(JSON.stringify(command));
}
