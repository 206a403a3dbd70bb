import { firstFormat, Formats, type TypedFormat } from "../src/machine/format.ts";
import { headOf } from "../src/machine/head.ts";

// For the tests of packages above, which cannot reach into this one.
export { ownFormats } from "../src/machine/format.ts";
export { replicatedWith } from "../src/machine/replicated.ts";

function inverted(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte) => ~byte);
}

function withHead(format: number, command: Uint8Array): Uint8Array {
  const bytes = inverted(command);
  bytes.set(headOf(format));
  return bytes;
}

/** Format 1 with every bit inverted, so that no command, result, snapshot or digest is what it was. */
const second: TypedFormat = {
  number: 2,
  encodeCommand: (command) => withHead(2, firstFormat.encodeCommand(command)),
  decodeCommand: (bytes) => firstFormat.decodeCommand(withHead(1, bytes)),
  encodeReturned: (value) => inverted(firstFormat.encodeReturned(value)),
  encodeThrown: (thrown, classes) => inverted(firstFormat.encodeThrown(thrown, classes)),
  decodeResult: (bytes, classes) => firstFormat.decodeResult(inverted(bytes), classes),
  newEncoder(state) {
    const encoder = firstFormat.newEncoder(state);
    return {
      take: (bytesMin) => inverted(encoder.take(bytesMin)),
      preserve: (object) => encoder.preserve(object),
      get memoryBytes() {
        return encoder.memoryBytes;
      },
    };
  },
  newDecoder() {
    const decoder = firstFormat.newDecoder();
    return { add: (block) => decoder.add(inverted(block)), end: () => decoder.end() };
  },
};

/** The formats of a version of Quorate that is yet to come. */
export const nextFormats: Formats = new Formats([second]);
