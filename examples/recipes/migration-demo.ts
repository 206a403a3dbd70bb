// Call `migrate` before you serve requests, and let the process exit if the call rejects.
import { defaultStore } from "quorate";
import { migrate } from "./migration.ts";

const store = await defaultStore();

await migrate(store, [
  { name: "001-create-orders", run: async () => console.log("creating the table") }, // => creating the table
  { name: "002-add-currency", run: async () => console.log("adding the column") }, // => adding the column
]);
console.log("ready to serve"); // => ready to serve
