// Loaded before a member of examples/sqlite. It makes the state machine misbehave as the test's messages say.
import { SqliteMachine } from "../../../examples/sqlite/state-machine.ts";
import { DatabaseFiles } from "../../../examples/sqlite/files.ts";

let fault = process.env.FAULT;
process.on("message", (message) => ({ fault } = message));
process.channel.unref();

function dieIf(name) {
  if (fault === name) process.kill(process.pid, "SIGKILL");
}

function wrap({ prototype }, method, apply) {
  prototype[method] = new Proxy(prototype[method], { apply });
}

wrap(SqliteMachine, "apply", (apply, machine, [entries, batch]) => {
  if (fault === "hang in apply") {
    console.log("apply hangs");
    return new Promise(() => {});
  }
  // The state machine calls this between its statements and its commit.
  const sessionChanges = (results) => {
    if (results.length > 0) dieIf("die in a transaction");
    return batch.sessionChanges(results);
  };
  return apply.call(machine, entries, { index: batch.index, sessionChanges });
});

wrap(DatabaseFiles, "replace", async (replace, files, [chunks, sql]) => {
  async function* interrupted() {
    for await (const chunk of chunks) {
      yield chunk.subarray(0, 5000);
      dieIf("die in a restore");
      yield chunk.subarray(5000);
    }
  }
  await replace.call(files, interrupted(), sql);
  dieIf("die after a restore");
});
