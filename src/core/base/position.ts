/**
 * Parses latitude and longitude in degrees, such as `48.25,11.65`. Null if the string is invalid.
 */
export function parsePosition(text: string): { latitude: number; longitude: number } | null {
  const [, north, east] = /^\s*(-?\d+(?:\.\d+)?)\s*,\s*(-?\d+(?:\.\d+)?)\s*$/.exec(text) ?? [];
  const [latitude, longitude] = [Number(north), Number(east)];
  return Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180 ? { latitude, longitude } : null;
}
