// Plays the scenario of the core whose path is its argument, and prints `holds` or the name of the failure.
import { readFileSync } from "node:fs";
import { parseScenario } from "../../../packages/sim/src/scenarios/parse.ts";
import { play } from "../../../packages/sim/src/scenarios/script.ts";
import { nameFailure } from "../../../packages/sim/src/scenarios/shrink.ts";

const { error } = play(parseScenario(readFileSync(process.argv[2], "utf8")));
console.log(error === undefined ? "holds" : nameFailure(error));
