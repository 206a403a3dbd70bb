// The mock timers of node:test, installed before or after the package is loaded.
import { syncBuiltinESMExports } from "node:module";
import { mock } from "node:test";
import scenario from "../../../../scripts/platforms/tools/programs/any-timers.cjs";

const load = () => Promise.all([import("quorate"), import("quorate/testing")]);
if (process.argv[2] === "after") await load();
mock.timers.enable();
syncBuiltinESMExports();
await scenario(...(await load()));
console.log("done");
