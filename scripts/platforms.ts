import { platforms, runPlatforms } from "./platforms/stages.ts";
import { chosenStages, summary } from "./stage.ts";

// `npm run platforms`: installs the package outside the repository, and tries it wherever it should work.
const stages = chosenStages(platforms, process.argv.slice(2));
const tally = await runPlatforms(stages, console.log);
console.log(summary(tally));
process.exitCode = tally.failures.length === 0 ? 0 : 1;
