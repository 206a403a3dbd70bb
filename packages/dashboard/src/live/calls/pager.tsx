import type { VNode } from "preact";

/** The ways to the pages before and after; undefined where there is none. */
export interface Turns {
  readonly back: (() => void) | undefined;
  readonly forth: (() => void) | undefined;
}

/** The buttons for them, if there is more than one page. They keep the focus at the end of a list. */
export function Pager({ back, forth }: Turns): VNode | null {
  if (back === undefined && forth === undefined) return null;
  return (
    <>
      <button type="button" class="small" aria-disabled={back === undefined} onClick={back}>
        Previous
      </button>
      <button type="button" class="small" aria-disabled={forth === undefined} onClick={forth}>
        Next
      </button>
    </>
  );
}
