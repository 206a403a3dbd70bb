// These limits must be the same on every replica, since what they forget is part of the replicated state. So
// they belong to the format, and are not options.

/** How many sessions are remembered, including keys. Beyond that, the least recently used is forgotten. */
export const sessionCountMax = 65_536;

/** How many results are kept per session. Beyond that, the one with the lowest number is forgotten. */
export const sessionResultCountMax = 1024;

/**
 * How many bytes of results are kept per session. Beyond that, those with the lowest numbers are forgotten.
 */
export const sessionResultBytesMax: number = 1024 * 1024;

/** How many bytes of results are kept in total. Beyond that, the least recently used session is forgotten. */
export const resultBytesMax: number = 64 * 1024 * 1024;

/** What a kept result counts in addition to its own bytes. */
export const resultOverheadBytes = 128;

/** The longest key of a command that is applied once, in bytes. The shortest has one byte. */
export const onceKeyBytesMax = 64;
