import { defaultStore } from "quorate";
import witnessed from "../../witnessed.cjs";

export const dynamic = "force-dynamic";

let hasBegun = false;

/** The witness asks until the application blocks. */
export function GET(): Response {
  if (!hasBegun) void witnessed(defaultStore);
  hasBegun = true;
  return new Response("begun");
}
