/** Any bytes, one in each character. They compare as the store compares them. */
export type Bytes = string;

/** Bytes in the JSON of the store: text where they are UTF-8. */
export type BytesJson = string | { readonly base64: string };

/** The UTF-8 of `text`. */
export function utf8Of(text: string): Bytes {
  const array = new TextEncoder().encode(text);
  let bytes = "";
  // In slices, since a call takes only so many arguments.
  for (let at = 0; at < array.length; at += 8192) {
    bytes += String.fromCharCode(...array.subarray(at, at + 8192));
  }
  return bytes;
}

/** The text that `bytes` are the UTF-8 of; undefined if there is none. */
export function textOf(bytes: Bytes): string | undefined {
  try {
    return decodeURIComponent(bytes.replaceAll(/[%\x80-\xff]/g, (byte) => `%${hexOf(byte)}`));
  } catch {
    return undefined;
  }
}

/** The bytes that a field of the store's JSON stands for. */
export function bytesIn(json: BytesJson): Bytes {
  return typeof json === "string" ? utf8Of(json) : atob(json.base64);
}

/** `bytes` for the JSON of a request. */
export function jsonOf(bytes: Bytes): BytesJson {
  return { base64: btoa(bytes) };
}

/** The two hexadecimal digits of one byte. */
export function hexOf(byte: Bytes): string {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

/** `name=bytes&…`, percent-encoded byte by byte, without the fields that are undefined or empty. */
export function queryOf(fields: Readonly<Record<string, Bytes | number | undefined>>): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== "")
    .map(
      ([name, value]) =>
        `${name}=${String(value).replaceAll(/[^\w./-]/g, (byte) => `%${hexOf(byte)}`)}`,
    )
    .join("&");
}

/** The field `name` of such a query, in which somebody may also have typed text; empty if there is none. */
export function fieldIn(query: string, name: string): Bytes {
  const field = query.split("&").find((part) => part.startsWith(`${name}=`)) ?? "";
  return utf8Of(field.slice(name.length + 1)).replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    byteOf(hex),
  );
}

/** The byte with these hexadecimal digits. */
export function byteOf(hex: string): Bytes {
  return String.fromCharCode(Number.parseInt(hex, 16));
}

/** The first key after all that begin with `prefix`; undefined if there is none. */
export function endOf(prefix: Bytes): Bytes | undefined {
  const stem = prefix.replace(/\xff+$/, "");
  if (stem === "") return undefined;
  return stem.slice(0, -1) + String.fromCharCode(stem.charCodeAt(stem.length - 1) + 1);
}

/** The address of `key` on this page, among the others of its folder. */
export function keyLink(key: Bytes): string {
  return `#keys&${queryOf({ prefix: key.slice(0, key.lastIndexOf("/") + 1), key })}`;
}
