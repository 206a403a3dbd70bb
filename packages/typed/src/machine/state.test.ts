import { expect, test } from "vitest";
import { KeptState } from "./state.ts";

/** A state whose encoders go on only when the test lets them. */
class Paced {
  readonly state = new KeptState(() => new Promise((resolve) => this.#paused.push(resolve)));
  readonly #paused: (() => void)[] = [];

  /** Commits one transaction that sets the field `key`. */
  set(key: string, value: unknown): void {
    const transaction = this.state.begin();
    Reflect.set(transaction.state, key, value);
    transaction.prepare();
    this.state.commit(transaction);
  }

  /** Lets each encoder take its next block. Returns whether there was one. */
  async step(): Promise<boolean> {
    const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    await settle();
    const paused = this.#paused.splice(0);
    for (const resume of paused) resume();
    await settle();
    return paused.length > 0;
  }

  async finish(): Promise<void> {
    while (await this.step());
  }
}

const text = "x".repeat(200);

test("a growing state is measured without digests, and its measurement keeps pace", async () => {
  const paced = new Paced();
  for (let key = 0; key <= 4096; key++) paced.set(`a${key}`, text);
  // The state has about 26 blocks of the usual size.
  for (let round = 0; round < 4; round++) {
    await paced.step();
    paced.set(`b${round}`, "x".repeat(400_000));
  }
  await paced.step();
  expect(paced.state.memoryBytes).toBeGreaterThan(4096 * text.length);
});

test("a large state is not encoded again for writes that cannot have changed its size much", async () => {
  const paced = new Paced();
  paced.set(
    "large",
    Array.from({ length: 40 }, () => "x".repeat(100_000)),
  );
  paced.state.measure();
  await paced.finish();
  for (let count = 0; count < 5000; count++) paced.set("small", count);
  expect(await paced.step()).toBe(false);
});

test("a digest that began before the state shrank does not bring the old size back", async () => {
  const paced = new Paced();
  paced.set("large", [text.repeat(500), text.repeat(500)]);
  const digest = paced.state.digest();
  paced.set("large", []);
  paced.state.measure();
  await paced.finish();
  await digest;
  expect(paced.state.memoryBytes).toBeLessThan(1000);
});
