/** Formats a wall time for a message, in UTC and to the second. */
export function timeText(time: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it formats a time, and asks no clock
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? String(time) : date.toJSON().replace(/\.\d+Z$/, "Z");
}
