// The program of `npm run sim`: the command `sim` with all services of the repository. It is also the
// program of the threads of its campaigns.
import { isMainThread } from "node:worker_threads";
import { simulations } from "../../sim/test/services/all.ts";
import { workForCampaign } from "../src/campaigns/work.ts";
import { runProcess } from "../src/run-process.ts";
import { addSim } from "../src/sim/commands.ts";

if (isMainThread) {
  const more = { simulations, worker: new URL(import.meta.url) };
  await runProcess([
    {
      names: ["sim"],
      load: () => Promise.resolve([(program, done) => addSim(program, done, more)]),
    },
  ]);
} else workForCampaign(simulations);
