import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeSessionCommand,
  encodeSessionCommand,
  Envelope,
  type SessionCommand,
} from "./command.ts";
import { uint48Max } from "./uint48.ts";

const hi = Uint8Array.of(0x68, 0x69);

function bytesIn(hex: string): Uint8Array {
  return Uint8Array.fromHex(hex.replaceAll(" ", ""));
}

const uint48 = fc.integer({ min: 1, max: uint48Max });
const data = fc.uint8Array({ maxLength: 40 });
const commands: fc.Arbitrary<SessionCommand> = fc.oneof(
  fc.record({ kind: fc.constant("plain" as const), command: data }),
  fc.record({ kind: fc.constant("open" as const), stamp: uint48, ttlMs: uint48 }),
  fc.record({ kind: fc.constant("close" as const), stamp: uint48, session: uint48 }),
  fc
    .record({ stamp: uint48, session: uint48, sequence: uint48, command: data })
    .chain((rest) =>
      fc
        .integer({ min: 1, max: rest.sequence })
        .map((floor) => ({ kind: "command" as const, ...rest, floor })),
    ),
  fc.record({
    kind: fc.constant("once" as const),
    stamp: uint48,
    ttlMs: uint48,
    key: fc.uint8Array({ minLength: 1, maxLength: 64 }),
    command: data,
  }),
);

test("the command in the format's description has the bytes that it says", () => {
  const command = {
    kind: "command",
    ...{ stamp: 1, session: 258, sequence: 7, floor: 5, command: hi },
  } as const;
  const bytes = bytesIn("ff7173 01 04 000000000001 000000000102 000000000007 000000000005 6869");
  expect(encodeSessionCommand(command)).toEqual(bytes);
  expect(decodeSessionCommand(bytes)).toEqual(command);
});

test("every command is what it was when it is read back", async () => {
  await fc.assert(
    fc.property(commands, (command) => {
      expect(decodeSessionCommand(encodeSessionCommand(command))).toEqual(command);
    }),
  );
});

test("a plain command gets a head only if it could be taken for something else", () => {
  for (const inner of [
    new Uint8Array(0),
    hi,
    bytesIn("81 04"),
    bytesIn("ff 71"),
    bytesIn("ff 71 74"),
  ]) {
    expect(encodeSessionCommand({ kind: "plain", command: inner })).toBe(inner);
  }
  const odd = bytesIn("ff7173 02");
  const headed = encodeSessionCommand({ kind: "plain", command: odd });
  expect(headed).toEqual(bytesIn("ff7173 01 01 ff7173 02"));
  expect(decodeSessionCommand(headed)).toEqual({ kind: "plain", command: odd });
});

test("whatever the bytes are, something is said of them, and nothing is thrown", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), fc.integer({ min: 0, max: 6 }), (rest, kind) => {
      const bytes = Uint8Array.of(...bytesIn("ff7173 01"), kind, ...rest);
      const command = decodeSessionCommand(bytes);
      if (command.kind === "malformed" || command.kind === "unsupported") return;
      if (command.kind !== "plain") expect(encodeSessionCommand(command)).toEqual(bytes);
    }),
  );
});

test.each([
  ["ff7173 00 01", "version is 0"],
  ["ff7173 01", "kind is 0"],
  ["ff7173 01 06 00", "kind is 6"],
  ["ff7173 01 02 000000000001 0000000001", "cut short"],
  ["ff7173 01 02 000000000001 000000000000", "the second number is 0"],
  ["ff7173 01 02 000000000001 000000000001 00", "bytes follow"],
  ["ff7173 01 04 000000000001 000000000000 000000000001 000000000001", "session is 0"],
  ["ff7173 01 04 000000000001 000000000001 000000000001 000000000002", "floor is 2 of 1"],
  ["ff7173 01 04 000000000001 000000000001 000000000001 000000000000", "floor is 0 of 1"],
  ["ff7173 01 05 000000000001 000000000000 01 61", "ttlMs is 0"],
  ["ff7173 01 05 000000000001 000000000001 00 61", "the key has 0 bytes"],
  ["ff7173 01 05 000000000001 000000000001 41 61", "the key has 65 bytes"],
  ["ff7173 01 05 000000000001 000000000001 02 61", "the key is cut short"],
])("the bytes %s are malformed: %s", (hex, reason) => {
  const command = decodeSessionCommand(bytesIn(hex));
  if (command.kind !== "malformed") return expect.unreachable();
  expect(command.reason).toContain(reason);
});

test("bytes of a later version are told from malformed ones", () => {
  expect(decodeSessionCommand(bytesIn("ff7173 02 01"))).toEqual({
    kind: "unsupported",
    version: 2,
  });
});

const some = { kind: "command", stamp: 1, session: 1, sequence: 2, floor: 1, command: hi } as const;
const once = { kind: "once", stamp: 1, ttlMs: 1, key: hi, command: hi } as const;

test.each<SessionCommand>([
  { ...some, stamp: -1 },
  { ...some, stamp: 0.5 },
  { ...some, session: 0 },
  { ...some, sequence: uint48Max + 1 },
  { ...some, floor: 0 },
  { ...some, floor: 3 },
  { ...once, ttlMs: 0 },
  { ...once, key: new Uint8Array(0) },
  { ...once, key: new Uint8Array(65) },
])("what is outside the format is not encoded: %j", (command) => {
  expect(() => encodeSessionCommand(command)).toThrow("invalid_argument");
});

test("an envelope is first sealed without a copy, and what it has returned never changes", () => {
  const command = Uint8Array.of(1, 2, 3);
  const envelope = new Envelope(command);
  const heads = [
    { kind: "once", stamp: 1, ttlMs: 2, key: new Uint8Array(64).fill(7) },
    { kind: "command", stamp: 3, session: 4, sequence: 6, floor: 5 },
  ] as const;
  const sealed = heads.map((head) => envelope.seal(head));
  expect(sealed).toEqual(heads.map((head) => encodeSessionCommand({ command, ...head })));
  expect(sealed[0]?.buffer).toBe(envelope.command.buffer);
});

test("the command in an envelope grows at its front without a copy, as far as there is room", () => {
  const head = { kind: "command", stamp: 3, session: 4, sequence: 6, floor: 5 } as const;
  const envelope = new Envelope(Uint8Array.of(1, 2, 3));
  const { buffer } = envelope.command;
  const front = new Uint8Array(54).fill(9);
  envelope.replaceFirstByte(front);
  const sealed = envelope.seal(head);
  expect(sealed).toEqual(encodeSessionCommand({ command: Uint8Array.of(...front, 2, 3), ...head }));
  expect(sealed.buffer).toBe(buffer);
  expect(() => envelope.replaceFirstByte(front)).toThrow("never changes");
});
