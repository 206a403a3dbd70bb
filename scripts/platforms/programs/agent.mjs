// The same as agent.cjs, for `--import`.
import { writeSync } from "node:fs";

writeSync(1, "an agent is imported\n");
