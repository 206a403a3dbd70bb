// Sends every change of a replicated state to another system, in order. docs/guides/recipes.md says
// what this guarantees.
//
// - If `send` throws, `whileLeader` reports the error, and the work starts again with the same
//   message. Give `send` a timeout.
// - Let `setPrice` throw if the outbox is too long, since it takes memory in every replica.
// - Each message costs a query and a command. For a higher rate, send several messages at once.
import { setTimeout as sleep } from "node:timers/promises";
import { replicated, startReplica, whileLeader } from "quorate";

const shop = replicated({
  initial: () => ({
    prices: new Map<string, number>(),
    outbox: new Map<number, string>(),
    count: 0,
  }),
  commands: {
    setPrice(state, item: string, price: number) {
      state.prices.set(item, price);
      state.outbox.set(++state.count, `${item} costs ${price}`);
    },
    sent: (state, number: number) => void state.outbox.delete(number),
  },
  queries: {
    oldest(state) {
      const number = state.count - state.outbox.size + 1;
      const text = state.outbox.get(number);
      return text === undefined ? undefined : { number, text };
    },
  },
  frees: ["sent"],
});
const replica = await startReplica({
  id: 1,
  cluster: { 1: "127.0.0.1:7001" },
  dataDir: "data",
  stateMachine: shop,
});

// This stands for the other system, which stores the last number together with its data.
let lastNumber = 0;
async function send(number: number, text: string, signal: AbortSignal): Promise<void> {
  await sleep(10, undefined, { signal });
  if (number <= lastNumber) return;
  lastNumber = number;
  console.log(number, text);
}

whileLeader(replica, async ({ signal, term }) => {
  const calls = shop.on(replica, { ifTerm: term, signal });
  while (!signal.aborted) {
    const message = await calls.oldest();
    if (message === undefined) await sleep(200, undefined, { signal });
    else {
      await send(message.number, message.text, signal);
      await calls.sent(message.number);
    }
  }
});

await shop.on(replica).setPrice("apple", 3); // => 1 apple costs 3
await shop.on(replica).setPrice("apple", 4); // => 2 apple costs 4
await sleep(3_600_000);
