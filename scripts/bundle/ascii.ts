/** V8 keeps every source, and takes two bytes for each character if it has a single one beyond Latin-1. */
export function inAscii(text: string): string {
  return text.replaceAll(/[\u0080-\uffff]/g, (unit) => {
    return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
