// A replica of typed state in plain JavaScript over the built package. It fills a third of a heap of 128 MiB, as the
// guide counts it, and then reads and changes all of that in one call each. It prints the sum that it reads last.
//
// Arguments: its data directory, its address, and `records` or `numbers`.
import { replicated, startReplica } from "quorate";

const [dataDir, address, shape] = process.argv.slice(2);

const accounts = replicated({
  initial: () => ({ users: new Map(), scores: [0] }),
  commands: {
    add({ users, scores }) {
      if (shape === "numbers") for (let count = 0; count < 80_000; count++) scores.push(0);
      else for (let count = 0; count < 10_000; count++) users.set(users.size, newUser(users.size));
    },
    bonus({ users, scores }) {
      for (const user of users.values()) user.credit += 1;
      for (let at = 0; at < scores.length; at++) scores[at] += 1;
    },
  },
  queries: {
    all: (state) => state,
    sum: ({ users, scores }) =>
      [...users.values()].reduce((sum, { credit }) => sum + credit, 0) +
      scores.reduce((sum, score) => sum + score, 0),
  },
});

function newUser(id) {
  return { name: `user ${id}`, credit: 0 };
}

const cluster = { 1: address };
const replica = await startReplica({ id: 1, cluster, dataDir, stateMachine: accounts });
const bank = accounts.on(replica, { timeoutMs: 600_000 });
await accounts.onApplied(replica, () => {});
for (let round = 0; round < 20; round++) await bank.add();
await bank.all().then(() => {});
// The snapshot has to keep what the command overwrites.
await Promise.all([replica.snapshot({ timeoutMs: 600_000 }), bank.bonus()]);
console.log(await bank.sum());
await replica.close();
