import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import type { Disk, DiskFile, FileLinks } from "../files/disk.ts";
import { MissingFileFinder } from "./missing.ts";

/** A log with one open segment and one snapshot, in a directory whose answers a test chooses. */
class Scene {
  needed = ["snapshot"];
  covered: string[] = [];
  isCompacting = false;
  listed = ["segment", "snapshot"];
  /** The names that can be opened, if they are not those that are listed. */
  openable: string[] | undefined;
  links: FileLinks = { count: 1, inode: "own" };
  /** The file that the name of the segment leads to. */
  inodeAtName = "own";
  onList = (): void => {};
  readonly finder = new MissingFileFinder(
    {
      list: async () => {
        this.onList();
        return this.listed;
      },
      open: async (name: string) => {
        if (!(this.openable ?? this.listed).includes(name)) {
          throw new RaftError("storage_failed", "ENOENT");
        }
        return fileWith(() => ({ count: 1, inode: this.inodeAtName }));
      },
    } as unknown as Disk,
    () => ({
      open: { name: "segment", file: fileWith(() => this.links) },
      needed: this.needed,
      covered: this.covered,
      isCompacting: this.isCompacting,
    }),
  );
}

function fileWith(links: () => FileLinks): DiskFile {
  return { statLinks: async () => links(), close: async () => {} } as unknown as DiskFile;
}

async function foundAfter(change: Partial<Scene>): Promise<unknown> {
  const scene = new Scene();
  await scene.finder.calibrate();
  return Object.assign(scene, change).finder.find();
}

const unproven = { names: ["snapshot"], role: "needed", isProven: false };

test("an open segment without a name is a proof, and so is a needed file that its directory lacks", async () => {
  const links = { count: 0, inode: "own" };
  expect(await foundAfter({ links })).toEqual({
    names: ["segment"],
    role: "open",
    isProven: true,
  });
  expect(await foundAfter({ listed: ["segment"] })).toEqual({ ...unproven, isProven: true });
});

test.for<[string[], boolean, object | undefined]>([
  [["3"], false, { names: ["1", "2"] }],
  [["1", "3"], false, { names: ["2"] }],
  [["2"], false, { names: ["1", "3"] }],
  [["2", "3"], true, undefined],
  [["3"], true, { names: ["2"] }],
  [["1", "3"], true, { names: ["2"] }],
])(
  "covered segments are missed, except one that is being compacted: %j are left, compacting is %s",
  async ([left, isCompacting, expected]) => {
    const listed = ["segment", "snapshot", ...left];
    expect(await foundAfter({ covered: ["1", "2", "3"], listed, isCompacting })).toEqual(
      expected && { role: "covered", isProven: true, ...expected },
    );
  },
);

test("a file system that counts no names proves nothing", async () => {
  const scene = Object.assign(new Scene(), { links: { count: 0, inode: "own" } });
  await scene.finder.calibrate();
  expect(await scene.finder.find()).toBeUndefined();
});

test("a changed inode number is no sign of anything", async () => {
  expect(await foundAfter({ links: { count: 1, inode: "new" } })).toBeUndefined();
});

test("a file that another directory lacks is no proof", async () => {
  expect(await foundAfter({ listed: ["segment"], inodeAtName: "other" })).toEqual(unproven);
});

test("a file that only a stale listing lacks is no proof", async () => {
  const openable = ["segment", "snapshot"];
  expect(await foundAfter({ listed: ["segment"], openable })).toEqual(unproven);
});

test("a file that the log removes during the check is not missed", async () => {
  const scene = new Scene();
  scene.onList = () => Object.assign(scene, { needed: ["newer"], listed: ["segment", "newer"] });
  expect(await scene.finder.find()).toBeUndefined();
});
