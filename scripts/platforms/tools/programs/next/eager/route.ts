// A module that takes the store and schedules a job as soon as it is loaded, which `next build` does too.
import { defaultStore, RaftError, schedule } from "quorate";

const store = await defaultStore();
schedule("0 4 * * *", "eager", () => "edit 0");

export async function GET(): Promise<Response> {
  // The store is that of instrumentation.ts, which has loaded another instance of the library.
  const error: unknown = await store.get("").catch((thrown: unknown) => thrown);
  return new Response(`edit 0, ${error instanceof RaftError ? "a RaftError" : String(error)}`);
}
