// Does for a scenario of whole replicas what core.mjs does for one of the core.
import { readFileSync } from "node:fs";
import { playWhole } from "../../../packages/sim/src/whole/simulate-whole.ts";

// Simulated calls fail all the time, and nobody reads their stacks.
Error.stackTraceLimit = 0;
console.log((await playWhole(readFileSync(process.argv[2], "utf8"))).outcome);
