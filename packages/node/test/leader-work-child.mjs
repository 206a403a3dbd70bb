// One node of a group that keeps a list, with default options: plain JavaScript over the built package. Its
// work as a leader adds "first", and then makes a late command once the test has paused and resumed it.
//
// Arguments: its id, its data directory, and the addresses of all nodes as JSON.
import { once } from "node:events";
import { writeSync } from "node:fs";
import { replicated, startReplica, whileLeader } from "quorate";

const [id, dataDir, cluster] = process.argv.slice(2);

const list = replicated({
  initial: () => ({ items: [] }),
  commands: { add: (state, item) => void state.items.push(item) },
  queries: { items: (state) => state.items },
});
const replica = await startReplica({
  id: Number(id),
  cluster: JSON.parse(cluster),
  dataDir,
  stateMachine: list,
});

const endOf = (call) =>
  call.then(
    () => "applied",
    (error) => error.code,
  );

/** Makes the late commands as soon as the process runs again, before it can hear of its successor. */
async function actLate(term) {
  const timeoutMs = 60_000;
  writeSync(1, "pauses\n");
  process.kill(process.pid, "SIGSTOP");
  const ends = await Promise.all([
    endOf(list.on(replica, { ifTerm: term, timeoutMs }).add("late")),
    endOf(
      list.on(replica, { ifTerm: term, timeoutMs, idempotencyKey: "k" }).add("late with a key"),
    ),
    endOf(list.on(replica, { timeoutMs }).add("late without ifTerm")),
  ]);
  console.log(`ends ${ends.join()}`);
}

whileLeader(replica, async ({ signal, term }) => {
  const aborted = once(signal, "abort");
  await list
    .on(replica, { ifTerm: term, signal, idempotencyKey: `${term}` })
    .add(`first of ${term}`);
  console.log(`works in term ${term}`);
  await aborted;
  console.log(`stops in term ${term}`);
});

async function printItems() {
  console.log(`items ${JSON.stringify(await list.on(replica, { timeoutMs: 60_000 }).items())}`);
}

process.on("message", ({ pauseIn }) => {
  void (pauseIn === undefined ? printItems() : actLate(pauseIn));
});
