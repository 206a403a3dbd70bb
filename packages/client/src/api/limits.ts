/** The longest key, in bytes. The shortest has one byte. */
export const keyBytesMax = 1024;

/** The longest value, in bytes. It may be empty. */
export const valueBytesMax: number = 1024 * 1024;

/** The longest transaction in JSON, in bytes. */
export const jsonBytesMax: number = 8 * 1024 * 1024;
