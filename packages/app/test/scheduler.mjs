// Schedules a job by a clock that is ahead by the argument. After SIGUSR2, a run never ends. With a
// second argument, every run fails.
import { schedule } from "quorate";

const now = Date.now;
Date.now = () => now() + Number(process.argv[2]);
let hangs = false;
process.on("SIGUSR2", () => (hangs = true));

function work({ slot, attempt }) {
  process.stdout.write(`${attempt === 1 ? "report" : "retry"} ${slot}${hangs ? " hangs" : ""}\n`);
  if (process.argv[3] !== undefined) throw new Error("no database");
  return hangs ? new Promise(() => {}) : "done";
}

schedule("* * * * * *", "report", work, { ttlMs: 3000, retries: 1, retryDelayMs: 0 });
