// A script that uses the default store, with the variables of an instance. Its first argument says how.
import { once } from "node:events";
import { createServer } from "node:net";
import { defaultStore } from "quorate";

const say = (line) => process.stdout.write(`${line}\n`);
const patiently = { timeoutMs: 120_000 };
const [name, key] = process.argv.slice(2);

const opening = defaultStore();
say("opening");
const store = await opening;
say("replica" in store ? "member" : "client");

const scripts = {
  put: () => store.put(key, "value", patiently),
  // oxlint-disable-next-line unicorn/no-process-exit -- many scripts end like this
  exit: () => scripts.put().then(() => process.exit()),
  close: () => scripts.put().then(() => store.close()),
  many: async () => {
    const keys = Array.from({ length: 300 }, (_, number) => `${key}/${number}`);
    await Promise.all(keys.map((each) => store.put(each, "x".repeat(1000), patiently)));
    await store.put("large", "x".repeat(500_000), patiently);
    const lock = await store.lock(key, patiently);
    const { length } = (await store.get("large", patiently)).value;
    say(`${await store.count(`${key}/`, patiently)} keys, ${length} letters, ${typeof lock.fence}`);
    await lock.release();
  },
  /** A service that never ends, and puts a key for each line of its input. */
  serve: async () => {
    await once(createServer().listen(0, "127.0.0.1"), "listening");
    process.stdin.on("data", (line) => void putAndSay(String(line).trim()));
  },
  /** The same until its input ends, like a REPL. */
  repl: async () => {
    if (key !== undefined) (await store.mirror(key, patiently)).onChange(() => say("mirrored"));
    say("reading");
    for await (const line of process.stdin) await putAndSay(String(line).trim());
  },
  watch: async () => {
    const watch = store.watch(key, patiently);
    await watch.ready;
    say("watching");
    for await (const event of watch) say(`saw ${event.key}`);
  },
};

async function putAndSay(line) {
  const [word, timeoutMs = patiently.timeoutMs] = line.split(" ");
  const putting = store.put(word, "value", { timeoutMs: Number(timeoutMs) });
  say(await putting.then(() => `put ${word}`, String));
}

await scripts[name]().catch((/** @type {unknown} */ error) => say(String(error)));
