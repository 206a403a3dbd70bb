import { connectStore } from "quorate";
import { connect } from "quorate/connect";
import type { values } from "./values.ts";
import { putsThrough, serveTasks, type Write, writeTask } from "./writer.ts";

/** The first message to a client. */
export interface ClientLaunch {
  readonly kind: "typed" | "store";
  readonly endpoint: string;
}

async function writeOf({ kind, endpoint }: ClientLaunch): Promise<Write> {
  if (kind === "typed") {
    const client = connect<typeof values>(endpoint);
    return (key, value) => client.put(key, value);
  }
  const store = await connectStore({ endpoints: [endpoint] });
  return (key, value) => store.put(key, value);
}

await serveTasks(async (launch: ClientLaunch) => ({
  write: writeTask(putsThrough(await writeOf(launch))),
}));
