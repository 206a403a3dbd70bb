// Runs a campaign of the simulator, and fails unless each failed seed was only slow, or has a known cause.
// The first argument is the program of `npm run sim`.
import { parseArgs } from "node:util";
import { messageOf } from "@quorate/core";
import { services, simulateService } from "../services/all.ts";
import { runCampaign } from "./campaign.ts";
import { knownCauses } from "./known-causes.ts";
import { followUp, judgeCampaign } from "./sort.ts";

const usage = `Usage: node scripts/swarm.ts SERVICE [--minutes N] [--jobs N] [--seeds A-B]
SERVICE is one of ${services.join(", ")}. Without --seeds, new seeds run for one minute by default.`;

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const [program = "", ...args] = process.argv.slice(2);
  const { values, positionals } = parseArgs({
    args,
    options: { minutes: text, jobs: text, seeds: text },
    allowPositionals: true,
  });
  const service = services.find((name) => name === positionals.join(" "));
  if (service === undefined) throw new Error(usage);
  const settings = values.seeds === undefined ? { minutes: "1", ...values } : values;
  const options = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  const causes = knownCauses.filter((one) => one.service === service);
  const campaign = runCampaign(program, service, options);
  const ends = await followUp(campaign.failures, (seed) => simulateService(service, seed));
  const { passes, lines } = judgeCampaign(campaign, causes, ends);
  console.log(`\n${lines.join("\n")}`);
  return passes;
}

// Ctrl-C also reaches the campaign, which then ends early. The seeds that it has run are still judged.
process.on("SIGINT", () => {});
try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 2;
}
