import { posix } from "node:path";
import { entryFiles, type FloorPlan, floorPlan } from "./floor-plan.ts";
import { orderedImportsOf } from "./imports.ts";
import { type Finding, isShipped, type SourceText } from "./source.ts";

const planFile = "scripts/tidy/floor-plan.ts";
const pageFile = "docs/ARCHITECTURE.md";

/** The package of a source file, and its room as the floor plan would name it. */
function placeOf(path: string, plan: FloorPlan): { readonly name: string; readonly room: string } {
  const [, name = "", , ...below] = path.split("/");
  const file = below.join("/");
  const isInFolder = below.length > 1 || (plan[name]?.includes("./") && !entryFiles.includes(file));
  return { name, room: isInFolder ? `${posix.dirname(file)}/` : file };
}

/**
 * Unless its package is one folder, every file but the entry files has a room, and imports only from that
 * room and those above it.
 */
export function roomOrder(file: SourceText, plan: FloorPlan = floorPlan): readonly Finding[] {
  if (!isShipped(file)) return [];
  const { path } = file;
  const { name, room } = placeOf(path, plan);
  const rooms = plan[name] ?? [];
  if (entryFiles.includes(room) || (rooms.length === 0 && !room.endsWith("/"))) return [];
  const rule = "room-order";
  if (!rooms.includes(room)) {
    return [{ path, line: 1, rule, message: `the file has no room in ${planFile}` }];
  }
  const allowed = rooms.slice(0, rooms.indexOf(room) + 1);
  return orderedImportsOf(file).flatMap(({ target, line }) => {
    const other = placeOf(target, plan).room;
    if (allowed.includes(other)) return [];
    return [{ path, line, rule, message: `${room} imports from ${other}, which is not above it` }];
  });
}

/** Every room of the floor plan has a file. */
export function roomsExist(
  files: readonly SourceText[],
  plan: FloorPlan = floorPlan,
): readonly Finding[] {
  if (!files.some(({ path }) => path === planFile)) return [];
  const places = files.filter(isShipped).map(({ path }) => placeOf(path, plan));
  return Object.entries(plan).flatMap(([name, rooms]) =>
    rooms
      .filter((room) => !places.some((place) => place.name === name && place.room === room))
      .map((room) => {
        const message = `there is no code in packages/${name}/src/${room}`;
        return { path: planFile, line: 1, rule: "rooms-exist", message };
      }),
  );
}

/** The architecture page lists the rooms of each package in order, under a heading that names its folder. */
export function roomsShown(
  files: readonly SourceText[],
  plan: FloorPlan = floorPlan,
): readonly Finding[] {
  const lines = files.find(({ path }) => path === pageFile)?.text.split("\n");
  if (lines === undefined) return [];
  return Object.entries(plan).flatMap(([name, rooms]) => {
    const folder = `\`packages/${name}\``;
    const heading = lines.findIndex((line) => line.startsWith("#") && line.includes(folder));
    const shown = heading < 0 ? [] : firstColumnOf(lines.slice(heading + 1));
    if (shown.join(" ") === rooms.join(" ")) return [];
    const message = `the table under a heading with ${folder} must list ${rooms.join(" ")}`;
    return [{ path: pageFile, line: Math.max(heading + 1, 1), rule: "rooms-shown", message }];
  });
}

/** The names in the first column of tables, up to the next heading. */
function firstColumnOf(lines: readonly string[]): readonly string[] {
  const end = lines.findIndex((line) => line.startsWith("#"));
  const section = end < 0 ? lines : lines.slice(0, end);
  return section.flatMap((line) => /^\| `([^`]+)` \|/.exec(line)?.[1] ?? []);
}
