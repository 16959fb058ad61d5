/** The code of a Node error, such as `ENOENT`. Empty if the error has none. */
export function systemCode(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : '';
}
