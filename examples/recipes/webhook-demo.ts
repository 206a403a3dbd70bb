// This server sends itself the same event twice. In a real endpoint, verify the sender's signature
// first. Otherwise anybody can fill your store with ids, or mark an event as handled. A signature
// covers the body's exact bytes, which `express.json` passes to its option `verify`.
import { once } from "node:events";
import express from "express";
import { defaultStore } from "quorate";
import { handleOnce } from "./webhook.ts";

const store = await defaultStore();
const app = express();
let payments = 0;

// oxlint-disable-next-line oxc/no-async-endpoint-handlers -- Express 5 handles rejections
app.post("/webhook", express.json(), async (request, response) => {
  const body: unknown = request.body; // There is no body unless the content type is JSON.
  const id = typeof body === "object" && body !== null && "id" in body ? body.id : undefined;
  // All events without an id would count as duplicates of the first.
  if (typeof id !== "string" || id === "") return void response.sendStatus(400);
  const status = await handleOnce(store, id, async () => {
    payments += 1; // your work
  });
  response.sendStatus(status);
});
await once(app.listen(3000), "listening");

const event = {
  method: "POST",
  headers: { "content-type": "application/json" },
  body: '{"id":"evt_1"}',
};
const first = await fetch("http://127.0.0.1:3000/webhook", event);
const second = await fetch("http://127.0.0.1:3000/webhook", event);
console.log(first.status, second.status, "payments:", payments); // => 200 200 payments: 1
