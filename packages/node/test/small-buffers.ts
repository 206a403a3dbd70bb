/**
 * Options for replicas in the process of a test. With the default sizes, each replica allocates megabytes,
 * and V8 collects the whole heap every few tests.
 */
export const smallBuffers = { segmentBytes: 65_536, flightRecorderBytes: 65_536 } as const;
