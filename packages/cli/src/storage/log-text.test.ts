import type { Entry } from "@quorate/core";
import { type AdminChange, encodePlainCommand, encodeStoreCommand } from "@quorate/store";
import { expect, test } from "vitest";
import { entryJson, renderEntry } from "./log-text.ts";

function command(data: Uint8Array): Entry {
  return { term: 2, index: 7, kind: "command", data };
}

test("renderEntry shows a command of the store, and the bytes of any other", () => {
  const put = encodePlainCommand({
    kind: "put",
    key: Buffer.from("k"),
    value: Buffer.alloc(42, "v"),
  });
  expect(renderEntry(command(put))).toBe(
    `    2/7 command, 47 bytes: put "k" = "${"v".repeat(40)}" and 2 bytes`,
  );
  expect(renderEntry(command(Buffer.from("alice -5")))).toBe(
    '    2/7 command, 8 bytes: "alice -5", not a command of this key-value store: its version is 97',
  );
});

test.each<AdminChange>([
  { kind: "enable", secret: "hush" },
  { kind: "fill-secret", secret: "hush" },
  { kind: "add-user", user: "ann", passwordHash: "hush" },
  { kind: "set-password", user: "ann", passwordHash: "hush" },
])("neither text nor JSON shows what is secret in $kind", (change) => {
  const entry = command(encodeStoreCommand([{ kind: "administer", change }]));
  for (const shown of [renderEntry(entry), JSON.stringify(entryJson(entry))]) {
    expect(shown).toContain(change.kind);
    expect(shown).not.toContain("hush");
  }
});
