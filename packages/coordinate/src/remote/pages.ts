import type { KeyValue, RawPage } from "@quorate/store";

/**
 * Makes the generator `scan` hand over the entries of its pages, which it must not use again. While it is
 * suspended, a generator keeps its last page in memory, even if no variable has that page any more. With
 * many scans at once, those pages would add up on both sides of a link.
 */
export function handingOver<Scan extends AsyncIterator<RawPage>>(scan: Scan): Scan {
  const next = scan.next.bind(scan);
  scan.next = async () => {
    const step = await next();
    if (step.done === true) return step;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- nobody else has this array
    const entries = (step.value.entries as KeyValue[]).splice(0);
    return { done: false, value: { ...step.value, entries } };
  };
  return scan;
}
