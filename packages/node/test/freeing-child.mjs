// This is one replica, whose state is a chain of the hashes of all commands. Its argument has its options as
// JSON. It answers each message, which names one of `calls`.
import { createHash } from "node:crypto";
import { startReplica } from "quorate";

let chain = "";
let restoreCount = 0;
/** These views are kept only to see whether their buffers are freed. */
const views = [];

const replica = await startReplica({
  ...JSON.parse(process.argv[2]),
  stateMachine: {
    keepsCommands: false,
    apply: (entries) =>
      entries.map(({ data }) => {
        views.push(data);
        chain = createHash("sha1").update(chain).update(data).digest("hex");
        return new Uint8Array(0);
      }),
    query: () => chain,
    snapshots: {
      kind: "memory",
      save: () => [Buffer.from(chain)],
      restore: async (chunks) => {
        chain = "";
        for await (const chunk of chunks) chain += Buffer.from(chunk).toString();
        restoreCount += 1;
      },
    },
  },
});

const calls = {
  write: (commands) =>
    Promise.all(commands.map(({ length, text }) => replica.propose(Buffer.alloc(length, text)))),
  begin: (commands) => void calls.write(commands).catch(() => {}),
  snapshot: () => replica.snapshot(),
  look: () => {},
};

async function answer({ call, commands }) {
  await calls[call](commands);
  const freedCount = views.filter(({ length }) => length === 0).length;
  process.send({ ...replica.status(), chain, restoreCount, freedCount });
}

process.on("message", (message) => void answer(message));
process.send({});
