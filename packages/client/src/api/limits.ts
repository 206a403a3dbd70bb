/** The maximum length of a key, in bytes. The minimum is one byte. */
export const keyBytesMax = 1024;

/** The maximum length of a value, in bytes. A value may be empty. */
export const valueBytesMax: number = 1024 * 1024;

/** The longest transaction in JSON, in bytes. */
export const jsonBytesMax: number = 8 * 1024 * 1024;
