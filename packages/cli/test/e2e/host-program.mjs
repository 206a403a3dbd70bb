// A host of the built package, which is a cluster of its own. With `hangs`, a restore tells the parent and never ends.
import { startHost } from "quorate";

const { hangs, ...options } = JSON.parse(process.argv[2]);

function stateMachine() {
  let state = Buffer.alloc(0);
  return {
    apply: (entries) => entries.map(() => new Uint8Array(0)),
    query: () => state.toString(),
    snapshots: {
      kind: "memory",
      save: () => [state],
      async restore(chunks) {
        if (hangs) await new Promise(() => process.send({ isRestoring: true }));
        state = Buffer.alloc(0);
        for await (const chunk of chunks) state = Buffer.concat([state, chunk]);
      },
    },
  };
}

const host = await startHost({ ...options, groups: () => ({ stateMachine }) });
process.on("message", (name) => void answerAndClose(name));

async function answerAndClose(name) {
  const replica = await host.replica(name, { stateMachine });
  process.send({ answer: (await replica.read(null, { timeoutMs: 60_000 })).answer });
  await host.close();
  process.disconnect();
}
process.send({ isStarted: true });
