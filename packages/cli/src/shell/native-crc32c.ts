import { useCrc32c } from "@quorate/wire";

/**
 * Uses `@node-rs/crc32`, an optional dependency, for long checksums; without it everything works, but more
 * slowly. Resolves with whether it is available and correct.
 */
export async function useNativeCrc32c(): Promise<boolean> {
  try {
    const { crc32c } = await import("@node-rs/crc32");
    return useCrc32c((bytes, seed) => crc32c(bytes, seed));
  } catch {
    // It is not installed, or not available for this platform.
    return false;
  }
}
