// An application that does little more than have a store. It imports nothing else, since its memory is measured.
import type * as quorate from "quorate";

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- every build has this function
const { defaultStore } = (await import(process.argv[2] ?? "")) as typeof quorate;
const store = await defaultStore();
await store.put("a", 1);
for (let count = 0; count < 20; count++) {
  await store.withLock(`lock ${process.pid}`, () => store.increment("count"));
}
const { user, system } = process.cpuUsage();
console.log(`started in ${(user + system) / 1000} ms`);

process.on("SIGUSR2", () => {
  setInterval(() => void store.increment("count").catch(console.error), 100);
});
setInterval(() => {}, 3_600_000);
