/**
 * Assertions for invariants. A failed assertion means a bug, and crashes the process. Invalid
 * external input is not a bug, and is refused with a `Result` or a `CodedError` before it reaches
 * the core.
 */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Returns a value that must exist. `name` describes it in the error if it does not. */
export function must<T>(value: T | undefined | null, name: string): T {
  assert(value !== undefined && value !== null, `missing: ${name}`);
  return value;
}

/** The default case of a `switch` over a union: it does not compile if a member has no case. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
