import { assert, newEntry } from "@quorate/core";
import { replicated } from "@quorate/node";
import {
  decodeTypedCommand,
  decodeTypedResult,
  encodeTypedCommand,
  readImage,
  readSaved,
  TypedRegistry,
} from "@quorate/typed";
import { join, type Target, target } from "./target.ts";

const codes = ["malformed", "unsupported_version"];

/** The commands, results and snapshots of typed state. */
export async function newStoreTargets(): Promise<readonly Target[]> {
  const { calls, newStateMachine } = replicated({
    initial: (): { kept: unknown[] } => ({ kept: [] }),
    commands: {
      keep: ({ kept }, value: unknown) => kept[kept.push(value) - 1],
      fail() {
        throw Object.assign(new RangeError("no"), { code: 7 });
      },
    },
  });
  const twice = {
    text: "grüß",
    numbers: [1, -0.5, Number.NaN, 10n],
    flags: [true, null, undefined],
  };
  const values = [[twice, twice], new Map([[1, new Set(["a"])]]), new Date(0), Uint8Array.of(1)];
  const commands = [...values.map((value) => calls.keep(value)), calls.fail()].map(
    ({ command }) => command,
  );
  const report = { names: new Set(["keep", "fail"]), index: 300 };
  const reports = new TypedRegistry([]).encodeReports(new Map([1, 2].map((id) => [id, report])));
  commands.push(reports);
  const machine = newStateMachine();
  const results = await machine.apply(
    commands.map((data, at) => newEntry({ term: 1, index: at + 1 }, "command", data)),
  );
  assert(machine.snapshots?.kind === "memory", "typed state is in memory");
  const chunks = await Array.fromAsync(machine.snapshots.save());
  // After the sessions come the head, the length of the only block, and that block.
  const image = join(chunks.slice(-3));
  await readImage([image]);
  const classes = new Map([["RangeError", RangeError]]);
  return [
    target(decodeTypedCommand, commands, { codes, encode: encodeTypedCommand }),
    target((bytes) => decodeTypedResult(bytes, classes), results, { name: "decodeTypedResult" }),
    target((bytes) => new TypedRegistry([]).add(decodeTypedCommand(bytes).args[0]), [reports], {
      name: "TypedRegistry.add",
      codes,
    }),
    target(restore, [image], { name: "readSaved", codes }),
  ];
}

async function restore(bytes: Uint8Array): Promise<void> {
  const { saved } = await readSaved([bytes.subarray(0, 5), bytes.subarray(5)]);
  new TypedRegistry([]).restore(saved[2]);
}
