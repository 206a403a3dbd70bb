/** Shows what makes no progress to a user who has not asked to hear of it. */
export function printWarning(error: Error): void {
  // oxlint-disable-next-line no-console -- what is stuck must not be silent
  console.error("quorate: %s", error.message);
}
