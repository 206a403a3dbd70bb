// With this route, Next.js runs instrumentation.ts in its edge runtime too.
import { defaultStore } from "quorate";

export const runtime = "edge";

export async function GET(): Promise<Response> {
  try {
    await defaultStore();
    return new Response("a store");
  } catch (error) {
    return new Response(String(error));
  }
}
