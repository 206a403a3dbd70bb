import { createInterface } from "node:readline";

/** Asks `question`, and returns the line that the user types; empty if there is none. Closes the input. */
export async function ask(question: string): Promise<string> {
  process.stdout.write(question);
  const lines = createInterface({ input: process.stdin });
  return new Promise((done) => {
    lines.once("line", (line) => {
      done(line.trim());
      lines.close();
    });
    lines.once("close", () => {
      // A pipe that stays open, as with `kubectl exec -i`, would keep the process alive.
      process.stdin.destroy();
      done("");
    });
  });
}
