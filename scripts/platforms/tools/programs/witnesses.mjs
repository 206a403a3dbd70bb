// Lets witness.mjs watch the applications in its argument side by side, and prints their outcomes. See witness.ts.
import { all, witness, witnessEnds } from "./witness.mjs";

const outcomes = await all(
  JSON.parse(process.argv[2]).map(
    async ({ args, end, folder, env, route, signal, isPlain, freesLead }) => {
      const command = [process.execPath, ...args];
      const options = { cwd: folder, env, freesLead };
      if (route !== undefined) {
        // One request at a time, since each that waits for a route to compile costs Turbopack time and memory.
        let asking;
        options.prompt = ({ PORT }) => {
          asking ??= fetch(`http://127.0.0.1:${PORT}${route}`)
            .catch(() => {})
            .finally(() => (asking = undefined));
        };
      }
      if (signal !== undefined) options.finish = (_, child) => child.kill(signal);
      return isPlain
        ? (await witnessEnds(command, [end], options))[0]
        : witness(command, end, options);
    },
  ),
);
console.log(JSON.stringify(outcomes));
