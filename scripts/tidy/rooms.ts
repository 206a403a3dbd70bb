import { posix } from "node:path";
import { entryFiles, type FloorPlan, floorPlan } from "./floor-plan.ts";
import { orderedImportsOf } from "./imports.ts";
import { type Finding, isShipped, type SourceText } from "./source.ts";

const planFile = "scripts/tidy/floor-plan.ts";

function roomsOf(name: string, plan: FloorPlan): readonly string[] {
  return Object.keys(plan[name] ?? {});
}

/** The package of a source file, and its room as the floor plan would name it. */
function placeOf(path: string, plan: FloorPlan): { readonly name: string; readonly room: string } {
  const [, name = "", , ...below] = path.split("/");
  const file = below.join("/");
  const isInFolder =
    below.length > 1 || (roomsOf(name, plan).includes("./") && !entryFiles.includes(file));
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
  const rooms = roomsOf(name, plan);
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
  return Object.keys(plan).flatMap((name) =>
    roomsOf(name, plan)
      .filter((room) => !places.some((place) => place.name === name && place.room === room))
      .map((room) => {
        const message = `there is no code in packages/${name}/src/${room}`;
        return { path: planFile, line: 1, rule: "rooms-exist", message };
      }),
  );
}
