// The cases that the table has no row for.
import { expect, test } from "vitest";
import { until } from "../../../node/test/until.ts";
import { openStore } from "../../src/open-store.ts";
import { replica } from "./replicas.ts";
import { never } from "./stores.ts";
import { Trial } from "./trial.ts";

test("reads that share a round of heartbeats each keep their context", async () => {
  const trial = new Trial("query");
  const scene = await trial.as("start", () => replica(trial));
  const act = () => scene.act();
  await Promise.all([trial.as("stranger", act), trial.as("call", act), act()]);
  expect(trial.tenants).toEqual(["stranger", "call", undefined]);
});

test("the signals of a lock, a lease and a job abort in the context of their holder", async () => {
  const trial = new Trial("abort");
  const store = trial.own(await trial.as("start", () => openStore({ inMemory: true })));
  let heldCount = 0;
  const hold = ({ signal }: { signal: AbortSignal }): Promise<void> => {
    heldCount++;
    return new Promise((resolve) =>
      signal.addEventListener(
        "abort",
        trial.fn("abort", () => resolve()),
      ),
    );
  };
  await trial.as("stranger", () => store.lock("first"));
  await trial.as("call", async () => {
    void hold(await store.lock("second"));
    void hold(await store.lease());
    store.schedule(never, "job", hold);
  });
  await until("the job is known", async () => (await store.job("job")) !== undefined);
  await store.runJob("job");
  await until("the job runs", () => heldCount === 3);
  await trial.as("stranger", () => store.close());
  expect(trial.tenants).toEqual(["call", "call", "call"]);
});

test("a commandFlaw that returns a promise is named, and its rejection is handled", async () => {
  const trial = new Trial("commandFlaw");
  const scene = await replica(trial);
  trial.arm("rejects");
  await expect(scene.act()).rejects.toThrow("commandFlaw has returned a promise");
});
