// Next.js calls this once in each server that it starts, and also compiles it for its edge runtime.
export async function register(): Promise<void> {
  if (process.env.NEXT_RUNTIME === "nodejs") (await import("./lib/jobs")).startJobs();
}
