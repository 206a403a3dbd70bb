// The waiters of 0.9.0 each read and watch a semaphore's queue for themselves. Here some processes run the real
// program of that release, and the others run the present source.
import { storeOn } from "@quorate/coordinate";
import { test } from "vitest";
import { importRelease } from "../../../scripts/processes/released.ts";
import { scenarios } from "../../coordinate/test/semaphores.ts";

const release = await importRelease<{ storeOn: typeof storeOn }>("0.9.0", "\nexport { storeOn };");

test.for(scenarios)(
  "beside 0.9.0, every free place is filled in order if %s",
  async ([, scenario]) => {
    for (const [seed, older] of ["ab", "cd", "bd", "ac"].entries()) {
      await scenario(seed + 1, (name) => (older.includes(name) ? release.storeOn : storeOn));
    }
  },
);
