// A member with state beside a witness, with default options. It makes the calls that its parent sends.
//
// Its argument is JSON: the options that place it, the `library` to import, and `keepsNothing` for a state
// machine that forgets its commands.
const { library, keepsNothing, ...options } = JSON.parse(process.argv[2]);
const { replicated, startReplica } = await import(library);

const names = replicated({
  initial: () => ({ all: new Map() }),
  commands: { add: ({ all }, name, padding) => void all.set(name, padding.length) },
  queries: { list: ({ all }) => [...all.keys()] },
});

const sink = {
  apply: (entries) => entries.map(() => new Uint8Array(0)),
  query() {},
  keepsCommands: false,
  snapshots: {
    kind: "memory",
    save: () => [],
    async restore(chunks) {
      for await (const chunk of chunks) void chunk;
    },
  },
};

const replica = await startReplica({ ...options, stateMachine: keepsNothing ? sink : names });

const calls = {
  add: (name, bytes) => names.on(replica).add(name, "x".repeat(bytes)),
  list: () => names.on(replica).list(),
  pour: async (bytes) => (await replica.propose(Buffer.alloc(bytes, 1))).index,
  status: () => replica.status(),
  members: () => replica.members.list(),
  change: (change) => replica.members.change(change),
  transfer: (to) => replica.transferLeadership(to),
};

async function answer({ number, name, args }) {
  try {
    process.send({ number, result: await calls[name](...args) });
  } catch (error) {
    process.send({ number, error: error.message });
  }
}

process.on("message", (call) => void answer(call));
console.log("started");
