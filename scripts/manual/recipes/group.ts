import { testGroup, type TestGroup } from "quorate/testing";
import { onTestFinished, vi } from "vitest";

/** Three instances for the running test. Recipes log the failures that tests cause, so that is silenced. */
export async function recipeGroup(): Promise<TestGroup> {
  const group = await testGroup({ onError: () => {} });
  const log = vi.spyOn(console, "error").mockImplementation(() => {});
  onTestFinished(async () => {
    await group.close();
    log.mockRestore();
  });
  return group;
}

/** Never rejects, so that a test can await it late. */
export function outcomeOf(call: Promise<unknown>): Promise<"resolved" | "rejected"> {
  return call.then(
    () => "resolved",
    () => "rejected",
  );
}
