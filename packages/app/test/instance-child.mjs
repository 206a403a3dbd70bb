// An application that is configured by variables. It tells what happens to its instance, and answers the
// `commands` in its input. Its arguments add what applications have.
import cluster from "node:cluster";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { defaultStore, schedule } from "quorate";

const has = (word) => process.argv.includes(word);
const say = (line) => process.stdout.write(`${line}\n`);
const patiently = { timeoutMs: 120_000 };

if (has("handler")) process.once("SIGTERM", () => say("draining"));
if (has("next")) {
  // What the server of Next.js does when it has no requests.
  process.title = "next-server (v16)";
  process.on("SIGTERM", () => setImmediate(() => process.exit(143)));
}
if (has("passive")) {
  // What the package signal-exit does: it ends the process only if nobody else listens.
  const emitter = (globalThis[Symbol.for("signal-exit emitter")] = { count: 1 });
  process.on("SIGTERM", function onSignal(signal) {
    if (process.listenerCount(signal) !== emitter.count) return;
    say("cleaned up");
    process.off(signal, onSignal).kill(process.pid, signal);
  });
}

if (has("cluster") && cluster.isPrimary) {
  const worker = cluster.fork();
  worker.on("message", () => worker.disconnect());
  worker.on("exit", (status) => say(`the worker has ended with ${status}`));
} else {
  await serve().catch((/** @type {unknown} */ error) => {
    say(String(error));
    process.exitCode = 1;
  });
}

async function serve() {
  const opening = defaultStore({
    onForming: ({ kind, origin, id }) => say(`${kind} ${origin} as ${id}`),
    ...(has("hooks") && {
      discover: () => [process.env.QUORATE_LISTEN],
      mayFound: (origin) => say(`asked for ${origin}`) || true,
    }),
  });
  if (has("job")) schedule("* * * * * *", "report", () => say("ran"));
  const store = await opening;
  if (has("copy")) {
    const { openStore } = await import(pathToFileURL("dist/index.mjs").href);
    const onForming = ({ kind }) => say(`the copy has ${kind}`);
    await openStore({ discover: "local", dataDir: "of-the-copy", onForming, onError: () => {} });
  }
  say("ready");
  if (cluster.isWorker) return void process.send("ready");
  const commands = {
    put: (key) => store.put(key, "value", patiently).then(() => key),
    keys: async () => (await store.list("", patiently).toArray()).map(({ key }) => key).join(),
    voters: () => store.replica.status().voters.length,
    forming: () => JSON.stringify(store.replica.status().forming),
    late: () => defaultStore({ mayFound: () => false }).catch(String),
    close: () => store.close(),
  };
  const lines = createInterface({ input: process.stdin });
  process.stdin.unref();
  for await (const line of lines) {
    const [number, name, word] = line.split(" ");
    say(`${number}: ${await commands[name](word)}`);
    if (name === "close") break;
  }
}
