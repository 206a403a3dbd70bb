// However an application is started, its member gets a thread, on which nothing else is loaded.
import { witnessEnds } from "./witness.mjs";

const runtime = process.argv.slice(2);
const [program] = runtime;
const withFlags = (...flags) => [...runtime, ...flags, "application.mjs"];
const inspected = withFlags("--inspect=127.0.0.1:0");
const source = `import { defaultStore } from "quorate";
import witnessed from "./witnessed.cjs";
await witnessed(defaultStore);`;

await witnessEnds(withFlags(), ["signal", "close"]);
// An agent that was loaded again would print a line more than it does without a store.
if (process.versions.bun !== undefined) {
  await witnessEnds(withFlags("--preload", "./agent.cjs"), ["exit"]);
  await witnessEnds([...runtime, "--eval", source], ["exit"]);
} else if (process.versions.deno !== undefined) {
  await witnessEnds(withFlags("--preload", "./agent.cjs"), ["exit"]);
  await witnessEnds(inspected, ["exit"]);
  await witnessEnds([program, "eval", source], ["exit"]);
  const narrow = ["--allow-read=.", "--allow-write=.", "--allow-net", "--allow-sys=uid"];
  const variables = "--allow-env=QUORATE_*,WITNESS_*";
  const confined = [program, "run", "--no-prompt", ...narrow, variables, "application.mjs"];
  await witnessEnds(confined, ["exit", "throw", "reject"], { freesLead: true });
  await witnessEnds(withFlags(), ["survive", "unload"]);
} else {
  const agents = ["--require", "./agent.cjs", "--import", "./agent.mjs"];
  await witnessEnds(withFlags(...agents), ["exit"]);
  await witnessEnds(withFlags(), ["exit"], { env: { NODE_OPTIONS: agents.join(" ") } });
  await witnessEnds(inspected, ["exit"]);
  await witnessEnds(withFlags("--disallow-code-generation-from-strings"), ["exit"]);
  await witnessEnds([program, "--input-type=module", "--eval", source], ["exit", "throw"]);
  const script = 'require("./witnessed.cjs")(require("quorate").defaultStore)';
  await witnessEnds([program, "--eval", script], ["exit"]);
  await witnessEnds([program, "clustered.mjs"], ["exit", "throw", "disconnect"]);
}
console.log("a thread at each start");
