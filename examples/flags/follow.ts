// Prints the flags whenever they change. The arguments are the URLs of the members.
import { connect } from "quorate/connect";
import type { flags } from "./flags.ts";

const client = connect<typeof flags>(process.argv.slice(2));
for await (const all of client.watch().all()) console.log(JSON.stringify(Object.fromEntries(all)));
