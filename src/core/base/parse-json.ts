/**
 * Parses JSON that a schema will validate next. Invalid JSON yields undefined, which no schema
 * accepts.
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
