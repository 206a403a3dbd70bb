// Prints the length of the value that a store has restored from its bucket, and then writes large values.
import { randomBytes } from "node:crypto";
import http from "node:http";
import { openStore } from "quorate";

const { proxyEnv, ...options } = JSON.parse(process.argv[2]);
if (proxyEnv !== undefined) http.setGlobalProxyFromEnv(proxyEnv);
const store = await openStore({ discover: "local", callTimeoutMs: 120_000, ...options });
console.log(`restored ${(await store.get("d"))?.value.length ?? 0}.`);
// From 2 MiB on, the client for S3 uploads in another way.
for (const key of "abcd") await store.put(key, randomBytes(400_000).toString("hex"));
await store.close();
console.log("closed");
