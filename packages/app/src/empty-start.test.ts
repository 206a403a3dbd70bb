import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { watchFileName } from "@quorate/forming";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { emptyStartWarning, fleetingMountOf } from "./empty-start.ts";

const kubernetes = { KUBERNETES_SERVICE_HOST: "192.0.2.1" };

async function warning(variables: Record<string, string>, hosts: string, dataDir: string) {
  const cluster = new Map(hosts.split(",").map((host, place) => [place + 1, `${host}:1`]));
  return (await emptyStartWarning({ variables }, { id: 1, cluster, dataDir }))?.message;
}

test("only a deployed member without data is warned", async () => {
  const directory = await temporaryDirectory();
  expect(await warning({}, "a,b,c", join(directory, "new"))).toMatch(
    "QUORATE_DATA_DIR to a volume",
  );
  expect(await warning(kubernetes, "localhost", directory)).toMatch("each runs every job");
  expect(await warning({}, "localhost,127.0.0.1", directory)).toBeUndefined();
  expect(await warning({ ...kubernetes, CI: "1" }, "localhost", directory)).toBeUndefined();
  expect(await warning({ NODE_ENV: "test" }, "a,b,c", directory)).toBeUndefined();
  await writeFile(join(directory, watchFileName), "");
  expect(await warning({}, "a,b,c", directory)).toMatch("QUORATE_DATA_DIR to a volume");
  await writeFile(join(directory, "log"), "");
  expect(await warning(kubernetes, "a,b,c", directory)).toBeUndefined();
});

test.for([
  ["/app/data", "the container's own layer"],
  ["/database", "the container's own layer"],
  ["/data", undefined],
  ["/data/1", undefined],
  ["/data/in memory/1", "memory"],
  ["/scratch/1", "an emptyDir"],
] as const)("%s is in %s", ([path, place]) => {
  const mountinfo = [
    "1 0 0:1 / / rw master:1 - overlay overlay rw",
    "2 1 0:2 / /data rw - tmpfs tmpfs rw",
    "3 2 8:1 /volumes/a /data rw - ext4 /dev/sda1 rw",
    "4 3 0:3 / /data/in\\040memory rw - tmpfs tmpfs rw",
    "5 1 8:1 /pods/a/volumes/kubernetes.io~empty-dir/b /scratch rw - ext4 /dev/sda1 rw",
  ];
  expect(fleetingMountOf(path, `${mountinfo.join("\n")}\n`)).toBe(place);
});
