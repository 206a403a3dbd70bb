// A member that makes many puts of one key when it is told to, and awaits none before the next.
import { openStore } from "quorate";

const store = await openStore(JSON.parse(process.argv[2]));
const patient = { timeoutMs: 120_000 };
const text = "x".repeat(100_000);
await store.put("started", true, patient);

const commands = {
  lead: () => store.replica.transferLeadership(store.replica.id, patient),
  async put() {
    const puts = Array.from({ length: 20 }, (_, version) =>
      store.put("document", { version, text }, patient),
    );
    // The member answers in order, so it has been given the puts when this read is done.
    await store.get("started", { consistency: "local" });
    process.send("sent");
    const revisions = (await Promise.all(puts)).map(({ revision }) => revision);
    return { revisions, version: (await store.get("document", patient)).value.version };
  },
};
const answer = async (name) => process.send(await commands[name]());
process.on("message", (name) => void answer(name));
process.send("ready");
