import { expect, test } from "vitest";
import { roomOrder, roomsExist } from "./rooms.ts";
import type { Finding, SourceText } from "./source.ts";

const plan = { wal: { "version.ts": "", "files/": "", "log/inner/": "", "log/": "" } };

function source(path: string, text = ""): SourceText {
  return { path: `packages/${path}`, text };
}

function said(findings: readonly Finding[]): string[] {
  return findings.map(({ line, message }) => `${line} ${message}`);
}

test.each([
  ["wal/src/log/a.ts", 'import "./b.ts"; import "./inner/b.ts"; import "../version.ts";'],
  ["wal/src/files/a.ts", 'import "@quorate/core"; new URL("../../bin/b.js", import.meta.url);'],
  ["wal/src/files/a.test.ts", 'import "../log/b.ts";'],
  ["wal/src/testing.ts", 'import "./log/b.ts";'],
  ["wire/src/a.ts", 'import "./b.ts";'],
])("roomOrder allows %s to say %s", (path, text) => {
  expect(roomOrder(source(path, text), plan)).toEqual([]);
});

test.each([
  ["files/", 'import type { B } from "../log/b.ts";', "log/"],
  ["files/", 'await import("../log/b.ts");', "log/"],
  ["log/inner/", 'import "../b.ts";', "log/"],
  ["log/", 'import "../index.ts";', "index.ts"],
])("roomOrder forbids %s to say %s", (room, text, other) => {
  expect(said(roomOrder(source(`wal/src/${room}a.ts`, `\n${text}`), plan))).toEqual([
    `2 ${room} imports from ${other}, which is not above it`,
  ]);
});

test.each([
  ["base/rooms.ts", 'import type { Rooms } from "../loop/rooms.ts";', 0],
  ["base/rooms.ts", 'import { type Rooms } from "../loop/rooms.ts";', 1],
  ["base/rooms.ts", 'import type { ReplicaLoop } from "../loop/loop.ts";', 1],
  ["base/events.ts", 'import type { Rooms } from "../loop/rooms.ts";', 1],
])("roomOrder excepts only the types that are listed: %s with %s", (path, text, count) => {
  expect(roomOrder(source(`runtime/src/${path}`, text))).toHaveLength(count);
});

test.each(["wal/src/a.ts", "wal/src/new/index.ts", "wal/src/log/new/a.ts", "wire/src/new/a.ts"])(
  "roomOrder finds that %s has no room",
  (path) => {
    expect(said(roomOrder(source(path), plan))).toEqual([
      "1 the file has no room in scripts/tidy/floor-plan.ts",
    ]);
  },
);

test("roomsExist counts neither tests, nor inner rooms, nor other packages", () => {
  const files = [
    { path: "scripts/tidy/floor-plan.ts", text: "" },
    source("wal/src/version.ts"),
    source("wal/src/files/a.ts"),
    source("wal/src/log/inner/a.ts"),
    source("wal/src/log/a.test.ts"),
    source("sim/src/log/a.ts"),
  ];
  expect(said(roomsExist(files, plan))).toEqual(["1 there is no code in packages/wal/src/log/"]);
});
