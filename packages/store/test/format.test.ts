import { readFileSync } from "node:fs";
import { at, newEntry } from "@quorate/core";
import { expect, test } from "vitest";
import { decodeStoreCommand, encodeStoreCommand, isUnsupported } from "../src/format/command.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { overlapping, series } from "../src/model/operations.ts";
import { when } from "./driven-machine.ts";

const page = readFileSync(new URL("../FORMAT.md", import.meta.url), "utf8");
const bytesOf = (hex: string): Uint8Array =>
  Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));
const examples = [...page.matchAll(/is `(0[\da-f ]+)`/g)].map((match) => bytesOf(at(match, 1)));

function apply(machine: StoreMachine, index: number, command: Uint8Array): Uint8Array {
  return at(machine.applyNow([newEntry({ term: 1, index }, "command", command)]), 0);
}

async function snapshotOf(machine: StoreMachine): Promise<Uint8Array> {
  const bytes: number[] = [];
  for await (const chunk of machine.snapshots.save()) bytes.push(...chunk);
  return Uint8Array.from(bytes);
}

test("a put of format 1 has the command, result and snapshot of FORMAT.md", async () => {
  const machine = new StoreMachine();
  const command = encodePlainCommand({ kind: "put", key: bytesOf("61"), value: bytesOf("6869") });
  expect(command).toEqual(examples[0]);
  apply(machine, 5, command);
  expect(apply(machine, 6, command)).toEqual(bytesOf("01 00 0000000000000005"));
  expect(await snapshotOf(machine)).toEqual(
    bytesOf("01 0001 00000002 0000000000000006 61 6869 0000 0000000000000001"),
  );
});

test("a put of format 2 has the command, result and snapshot of FORMAT.md", async () => {
  const machine = new StoreMachine();
  const operation = { kind: "put", key: "a", value: "hi" } as const;
  const command = encodeStoreCommand([{ kind: "write", operation }]);
  expect(apply(machine, 4, bytesOf("02 03 01 8008"))).toEqual(bytesOf("02 02 00 01"));
  expect([command, apply(machine, 5, command)]).toEqual(examples.slice(1));
  expect(apply(machine, 6, at(examples, 0))).toEqual(
    bytesOf("02 00 0000000000000005 0000000000000003"),
  );
  expect(await snapshotOf(machine)).toEqual(
    bytesOf(
      "02 03 03 00 01 8008 02 0161 026869 02 02 01 00 05 03 0161 026869 02 03 02 00 06 04 01",
    ),
  );
});

test("a lease of format 3 has the steps and the snapshot of FORMAT.md", async () => {
  const machine = new StoreMachine();
  const lease = `10 ${"31".repeat(16)}`;
  apply(machine, 4, bytesOf("03 03 01 8008"));
  apply(machine, 5, bytesOf(`02 07 ${lease} 64`));
  apply(machine, 6, bytesOf(`03 0e ${lease} 0c ${lease} 01 01 05 06 07 08`));
  const snapshot = (time: string) => bytesOf(`03 01 00 01 01 8008 01 ${lease} 64 01 ${time} 04 00`);
  expect(await snapshotOf(machine)).toEqual(snapshot("01 01 05 06 07 08"));
  apply(machine, 7, bytesOf(`03 0d ${lease}`));
  expect(await snapshotOf(machine)).toEqual(snapshot("01 00"));
  expect(() => apply(machine, 8, bytesOf(`02 0d ${lease}`))).toThrow("upgrade this node");
});

test("an implicit lease of format 4 has the steps and the snapshot of FORMAT.md", async () => {
  const machine = new StoreMachine();
  const clock = "14 01 00 05 06 07 08";
  const lease = `10 ${Buffer.from("7f00000000000002").toString("hex")}`;
  const snapshot = (endsAt: string): Uint8Array =>
    bytesOf(
      `04 02 00 00 01 8008 02 00 01 05060708 05 02 64 00 ${endsAt} 03 0161 0168 02 02 01 ${lease} 05 04 01`,
    );
  apply(machine, 4, bytesOf("04 03 01 8008"));
  expect(apply(machine, 5, bytesOf("04 04 04 0161 0168 64 00 00"))).toEqual(
    bytesOf("02 02 01 02 04 02 00"),
  );
  apply(machine, 6, bytesOf(`04 ${clock}`));
  expect(await snapshotOf(machine)).toEqual(snapshot("00"));
  apply(machine, 7, bytesOf(`04 ${clock} 15 02 02 03 16 66 01 17 67 01`));
  expect(await snapshotOf(machine)).toEqual(snapshot("67"));
  apply(machine, 8, bytesOf(`04 ${clock} 16 67 01`));
  expect(machine.keyCount).toBe(0);
  expect(decodeStoreCommand(bytesOf("03 04 04 0161 0168 64 00 00")).kind).toBe("malformed");
  expect(() => apply(machine, 9, bytesOf(`03 ${clock}`))).toThrow("upgrade this node");
});

test.for([
  { format: 2, lastCode: 0x0b },
  { format: 3, lastCode: 0x12 },
  { format: 4, lastCode: 0x18 },
])("the released format $format neither gains nor loses a step", ({ format, lastCode }) => {
  const codes = Array.from({ length: 256 }, (_, code) => code);
  const known = codes.filter((code) => !isUnsupported(Uint8Array.of(format, code)));
  expect(known).toEqual(codes.slice(0x03, lastCode + 1));
});

test("a put with a time to live is malformed before format 4, wherever it stands", () => {
  const put = { kind: "put", key: "k", value: "", ttlMs: 1 } as const;
  const first = { kind: "transaction", comparisons: [], success: [put], failure: [] } as const;
  for (const operation of [put, first, when([], [], [first]), series(first), overlapping(first)]) {
    const command = encodeStoreCommand([{ kind: "write", operation }]);
    expect(decodeStoreCommand(command).kind).toBe("steps");
    expect(decodeStoreCommand(command.with(0, 3))).toEqual({
      kind: "malformed",
      reason: "a put with a time to live needs format 4",
    });
  }
});

test("a command of format 2 cannot have a step of a later format", () => {
  const lease = `10 ${"31".repeat(16)}`;
  expect(decodeStoreCommand(bytesOf(`02 08 ${lease}`))).toEqual({
    kind: "steps",
    steps: [{ kind: "revoke", id: "1".repeat(16) }],
  });
  expect(decodeStoreCommand(bytesOf(`02 08 ${lease} 0d ${lease}`)).kind).toBe("malformed");
});
