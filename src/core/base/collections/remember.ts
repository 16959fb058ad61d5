/** Makes `key` the newest entry of the map, and drops the oldest one above the limit. */
export function remember<Value>(
  map: Map<string, Value>,
  key: string,
  value: Value,
  limit: number,
): void {
  map.delete(key);
  map.set(key, value);
  const [oldest = ''] = map.keys();
  if (map.size > limit) map.delete(oldest);
}
