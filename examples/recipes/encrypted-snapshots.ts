// Compresses and encrypts the snapshots of any state machine that lives in memory, including typed
// state. docs/guides/recipes.md says what that protects.
//
// The compressed snapshot is held in memory, up to three times. A state machine of your own also
// needs `memoryBytes`, or the replica takes the compressed size for that of the state.
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { createGunzip, createGzip } from "node:zlib";
import type { MemorySnapshots, StateMachine } from "quorate";

export function encrypted<Query, Answer>(machine: StateMachine<Query, Answer>, key: Uint8Array) {
  const plain = machine.snapshots;
  if (plain?.kind !== "memory") {
    throw new Error("the state machine needs snapshots of the kind memory");
  }

  async function* seal(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>) {
    const zipped = await pipeline(chunks, createGzip(), (stream) => buffer(stream));
    const nonce = randomBytes(12);
    const cipher = createCipheriv("aes-256-gcm", key, nonce);
    yield* [nonce, cipher.update(zipped), cipher.final(), cipher.getAuthTag()];
  }
  const snapshots: MemorySnapshots = {
    kind: "memory",
    save: () => seal(plain.save()), // `plain.save` must be called at once, so `save` cannot be the generator.
    async restore(chunks) {
      const sealed = await buffer(chunks);
      const decipher = createDecipheriv("aes-256-gcm", key, sealed.subarray(0, 12));
      decipher.setAuthTag(sealed.subarray(-16));
      const zipped = decipher.update(sealed.subarray(12, -16));
      decipher.final(); // This throws if the key is wrong, or a byte has changed.
      await plain.restore(createGunzip().end(zipped));
    },
  };
  // A copy such as `{ ...machine, snapshots }` would lose the methods of a class. Behind a wrapper
  // that passes each method on, typed state could not check which members have a command.
  return Object.assign(machine, { snapshots });
}
