import { setTimeout as delay } from "node:timers/promises";
import type { Client } from "@quorate/client";
import { expect } from "vitest";
import { restMs } from "./load.ts";
import { runHere } from "./run-here.ts";

/** A client that writes new keys below `kept/`, each with itself as value, and deletes every fifth. */
export class KeptKeys {
  readonly #keys: string[] = [];
  readonly #writing: Promise<void>;
  #isStopped = false;

  constructor(client: Client) {
    this.#writing = this.#write(client);
    // `stop` reports a failure.
    this.#writing.catch(() => {});
  }

  /** Rejects if any write has failed. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#writing;
  }

  /** Expects the node at `url` to have exactly the keys that were acknowledged and not deleted. */
  async expectAt(url: string): Promise<void> {
    const { stdout } = await runHere(["list", "kept/", "--endpoints", url]);
    expect(stdout).toBe(this.#keys.map((key) => `${key}\t${key}\n`).join(""));
  }

  async #write(client: Client): Promise<void> {
    for (let number = 0; !this.#isStopped; number++) {
      const key = `kept/${String(number).padStart(6, "0")}`;
      await client.put(key, key);
      if (number % 5 === 4) await client.delete(key, { idempotencyKey: key });
      else this.#keys.push(key);
      await delay(restMs);
    }
  }
}
