// The names of logged events are promises, so the guide never loses one that was released. The fields of a
// replica's events are compared with real lines in packages/cli/src/logging/replica.test.ts.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../tree.ts";
import { codeIn, rowsIn, textOf, under } from "./page.ts";

function found(text: string, pattern: RegExp): readonly string[] {
  return [...new Set(text.match(pattern))].toSorted();
}

/** The declaration of the type `name`, which ends at an empty line or with the file. */
function typeIn(path: string, name: string): string {
  return new RegExp(`^export type ${name} =[^]*?\n\n`, "m").exec(`${textOf(path)}\n`)?.[0] ?? "";
}

test("the guide has every event that a server logs, and no other", () => {
  const folder = "packages/cli/src";
  const source = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.endsWith(".test.ts"))
    .map((name) => textOf(`${folder}/${name}`))
    .join("\n");
  const types =
    typeIn("packages/runtime/src/api/replica-event.ts", "ReplicaEvent") +
    typeIn("packages/runtime/src/api/forming.ts", "FormingEvent");
  const logged = [
    ...found(types, /(?<=kind: ")[\w-]+/g),
    ...found(source, /(?<=\bevent: ")[\w-]+/g),
  ];
  const rows = rowsIn(
    under(textOf("docs/internals/warnings.md"), "The events in the log of a server"),
  );
  expect(rows.flatMap(([names = ""]) => codeIn(names)).toSorted()).toEqual(logged.toSorted());
});

test("a leader steps down for the promised reasons, and the type explains each", () => {
  const type = typeIn("packages/runtime/src/api/status.ts", "LeadershipEnd");
  expect(found(type, /(?<=\*\/\s+\| ")[\w-]+/g)).toEqual(found(type, /(?<=\| ")[\w-]+/g));
  expect(found(type, /(?<=\| ")[\w-]+/g)).toEqual([
    "asked",
    "disk-full",
    "disk-stuck",
    "event-loop-lag",
    "newer-term",
    "no-quorum",
    "removed",
    "shutting-down",
    "transferred",
  ]);
});

test("the doc comment of withTracing has every span, and no other", () => {
  const source = textOf("packages/node/src/tracing/tracing.ts");
  const spans = [
    ...found(source, /(?<=#(?:span|start)\(")\w+/g),
    ...found(source, /(?<=#over\(")\w+/g).map((step) => `snapshot.${step}`),
  ];
  const listed = found(source, /(?<=^ \* - `)quorate\.[\w.]+/gm);
  expect(listed).toEqual(spans.map((name) => `quorate.${name}`).toSorted());
});
