// The member of an application answers while that blocks, and leaves its group however the process ends.
import { witnessEnds } from "./witness.mjs";

await witnessEnds([...process.argv.slice(2), "application.mjs"], ["exit", "throw", "reject"]);
console.log("left at each end");
