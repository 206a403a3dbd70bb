import { defaultStore } from "quorate";
import { openFlags } from "./feature-flags.ts";

const store = await defaultStore();
const isEnabled = await openFlags(store);

console.log(isEnabled("new-checkout", "user-7")); // => false
await store.put("flags/new-checkout", 100);
console.log(isEnabled("new-checkout", "user-7")); // => true
