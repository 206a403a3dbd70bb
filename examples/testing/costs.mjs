// Prints the processor time of some tests, in milliseconds: the first time, and the median of three more.
import { testGroup } from "quorate/testing";

function processorMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function costOf(cron, duration, fault) {
  const startMs = processorMs();
  const group = await testGroup({ onError() {} });
  for (const store of group.stores) store.schedule(cron, "job", () => {});
  if (fault !== undefined) await group[fault](0);
  await group.advance(duration);
  await group.close();
  return Math.round(processorMs() - startMs);
}

for (const test of [
  ["0 3 * * *", "24h"],
  ["0 3 * * *", "24h", "cutOff"],
  ["0 3 * * *", "30d"],
  ["* * * * *", "1h"],
]) {
  const costs = [];
  for (let round = 0; round < 4; round++) costs.push(await costOf(...test));
  const [first, ...later] = costs;
  console.log(...test, first, later.sort((one, other) => one - other)[1]);
}
console.log("* * * * * 24h", await costOf("* * * * *", "24h"));
