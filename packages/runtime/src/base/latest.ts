/** Makes `key` the latest entry of `map`, and forgets the oldest one if there are more than `countMax`. */
export function setLatest<Key, Value>(
  map: Map<Key, Value>,
  key: Key,
  value: Value,
  countMax: number,
): void {
  map.delete(key);
  map.set(key, value);
  const [oldest = key] = map.keys();
  if (map.size > countMax) map.delete(oldest);
}
