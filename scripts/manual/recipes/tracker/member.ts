// A member of the tracker, behind middleware that checks a token. Its arguments are its id, its port and the cluster.
import express from "express";
import { startReplica } from "quorate";
import { tracker } from "./definition.ts";

const [id = "", port, ...addresses] = process.argv.slice(2);
const replica = await startReplica({
  id: Number(id),
  cluster: new Map(addresses.map((address, at) => [at + 1, address])),
  dataDir: `data/${id}`,
  stateMachine: tracker,
});
const expired = new Set<string | undefined>();
const origins = [process.env["ORIGIN"] ?? ""];

express()
  .get("/role", (_, response) => void response.send(replica.status().role))
  .put("/expired/:token", ({ params }, response) => {
    expired.add(`Bearer ${params.token}`);
    response.end();
  })
  .use(({ headers }, response, next) => {
    if (!expired.has(headers.authorization)) return next();
    response.status(401).set("access-control-allow-origin", origins).end();
  })
  .use(tracker.handler(replica, { access: (_request) => "ann", origins }))
  .listen(Number(port), "127.0.0.1", () => console.log("listening"));
