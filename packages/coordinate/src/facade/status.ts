import type { StoreStatus } from "@quorate/store";
import { countersKey } from "../limits/tolerance.ts";

/** Returns the status of `member`, with the figures that only the `Store` over it knows. */
export function storeStatusOf(member: {
  status(): StoreStatus;
  readonly [countersKey]?: { readonly figures?: StoreStatus["tolerance"] };
}): StoreStatus {
  const figures = member[countersKey]?.figures;
  if (figures === undefined) return member.status();
  const { callCount, atOnceCount } = figures;
  return { ...member.status(), tolerance: { callCount, atOnceCount } };
}
