import { SendWindow } from "@quorate/runtime";

/** A receiver confirms at once when this many bytes have arrived. Far less than the smallest window. */
export const confirmBytes: number = 32 * 1024;

/** Returns the window for the bundles to another host. The writes of all groups wait behind it. */
export function newWindow(tickMs: number): SendWindow {
  return new SendWindow({
    bytesMin: 128 * 1024,
    bytesMax: 8 * 1024 * 1024,
    spanMs: tickMs / 4,
    opposedMs: 3 * tickMs,
  });
}
