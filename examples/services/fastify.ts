// A Fastify service whose job runs in one of its instances.
import { fastify } from "fastify";
import { defaultStore } from "quorate";

const app = fastify({ logger: true });
const store = await defaultStore();

const job = store.schedule("* * * * * *", "report", ({ slot }) => app.log.info(`report ${slot}`), {
  onError: (error) => app.log.error(error),
});

app.get("/jobs", () => store.jobs());
app.addHook("onClose", async () => {
  await job.stop(); // lets a run finish
  await store.close();
});

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void app.close());
await app.listen({ host: "127.0.0.1", port: Number(process.env["PORT"] ?? 0) });
