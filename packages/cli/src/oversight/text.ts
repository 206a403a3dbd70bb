import { printable } from "../shell/printable.ts";

/** What a user has written, such as a name or an error, as a terminal may get it. */
export function safe(text: string): string {
  return printable(Buffer.from(text));
}

/** A time of day, in UTC. */
export function timeText(time: number): string {
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? String(time) : date.toJSON();
}
