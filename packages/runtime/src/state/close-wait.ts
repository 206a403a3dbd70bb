/** How long a replica that closes waits for a call that only reads or releases the state, in milliseconds. */
export const closeWaitMs = 10_000;
