// @module-tag long
// What keeps an instance from starting, and that it then leaves nothing behind.
import { describe, expect, onTestFinished, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { type InstanceStoreOptions, openStore } from "../src/open-store.ts";

const seeker = { discover: () => [], insecure: true, listen: "127.0.0.1:0", onError: () => {} };

/** Starts an instance that finds nobody, and resolves with how to abort it. */
async function seek(
  options: Pick<InstanceStoreOptions, "dataDir">,
): Promise<() => Promise<unknown>> {
  const stopping = new AbortController();
  let isSeeking = false;
  const discover = (): string[] => {
    isSeeking = true;
    return [];
  };
  const outcome = openStore({ ...seeker, ...options, discover, signal: stopping.signal }).catch(
    (error: unknown) => error,
  );
  const abort = (): Promise<unknown> => {
    stopping.abort();
    return outcome;
  };
  onTestFinished(async () => void (await abort()));
  await until("it seeks", () => isSeeking);
  return abort;
}

describe("an instance", () => {
  longTest("has its directory and the signals only until it is aborted", async () => {
    const dataDir = (await SecretFiles.create()).path("data");
    const count = process.listenerCount("SIGTERM");
    const aborts = [await seek({ dataDir }), await seek({ dataDir: `${dataDir}-2` })];
    expect(process.listenerCount("SIGTERM")).toBe(count + 1);
    await expect(openStore({ ...seeker, dataDir })).rejects.toThrow(
      /locked: .* its own QUORATE_DATA_DIR, or .* QUORATE_DISCOVER=local/,
    );
    for (const abort of aborts) expect(await abort()).toMatchObject({ code: "aborted" });
    expect(process.listenerCount("SIGTERM")).toBe(count);
    await (
      await seek({ dataDir })
    )();
  });

  test.for(
    sampled(
      [
        [{ insecure: false }, /need a shared secret.* QUORATE_SECRET/],
        [{ advertise: "0.0.0.0:7001" }, /advertise must be an address at which the others reach/],
        [{ expect: 51 }, /expect must be an integer from 1 to 50/],
      ] as const,
      1,
    ),
  )("refuses %j", async ([wrong, message]) => {
    const dataDir = (await SecretFiles.create()).path("data");
    await expect(openStore({ ...seeker, dataDir, ...wrong })).rejects.toThrow(message);
  });

  test("names the variable for a directory that it cannot make", async () => {
    const dataDir = `${await (await SecretFiles.create()).write("file", "")}/data`;
    await expect(openStore({ ...seeker, dataDir })).rejects.toThrow(/QUORATE_DATA_DIR must be/);
  });

  longTest("that is local begins no group beside a log that it would not find", async () => {
    const root = (await SecretFiles.create()).path("data");
    const local = { discover: "local", dataDir: root };
    const fixed = await openStore({ dataDir: `${root}/1`, segmentBytes: 65_536 });
    await expect(openStore(local)).rejects.toThrow(/which does not use QUORATE_DISCOVER=local/);
    await fixed.close();
    await expect(openStore({ ...local, dataDir: `${root}/1` })).rejects.toThrow(
      /has the log of a single process/,
    );
  });
});
