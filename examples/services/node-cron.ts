// A service that stays with node-cron, and whose job runs in one of its instances.
import { schedule, setRunCoordinator } from "node-cron";
import { defaultStore } from "quorate";

const store = await defaultStore();

// `slot` has the task's name and its time. The key outlasts the run, for instances whose clocks are behind.
setRunCoordinator({
  shouldRun: async (slot) => (await store.increment(`cron/${slot}`, 1, { ttlMs: 3_600_000 })) === 1,
});

schedule("* * * * * *", ({ date }) => console.log(`report ${date.getTime()}`), {
  name: "report",
  distributed: true,
  timezone: "UTC",
});
