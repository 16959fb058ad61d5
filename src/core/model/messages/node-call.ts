/**
 * The declaration of a call from an orchestrator to a node (ADR 0002). `callNode` sends it, and
 * `NodeServer` passes it to its handler. A cluster receives the same call at a route of its API.
 */
import type * as z from 'zod/mini';
import type { CodedError } from '../errors.ts';

export type ByteStream = AsyncIterable<Uint8Array>;

export interface NodeCall<Input extends object, Output> {
  readonly method: 'GET' | 'POST' | 'DELETE';
  /**
   * The URL path. Parameters are filled in from the input, such as `name` in `/v1/volumes/:name`.
   */
  readonly path: string;
  /**
   * The schema of the call's input. A POST sends the input as JSON. Other methods send it in the
   * path and the query, so the schema must parse strings; fields that are undefined or false are
   * left out.
   */
  readonly input: z.core.$ZodType<Input>;
  /**
   * The schema of a JSON response, or the kind of a stream. A `file` must keep arriving, whereas a
   * `log` may be silent for any time.
   */
  readonly output: z.core.$ZodType<Output> | (ByteStream extends Output ? 'file' | 'log' : never);
  /**
   * The timeout, including the time that the child takes to dial back. It applies to a whole JSON
   * response, to each pause in a `file`, and to the wait for the start of a `log`.
   */
  readonly timeoutMs: number;
  /**
   * Handles an error from the child by returning a result or throwing a different error. Without
   * it, the child's error is thrown.
   */
  readonly onRefusal?: (error: CodedError, input: Input) => Output;
}

/** The path and query of a request. */
export function targetOf(
  { method, path }: Pick<NodeCall<object, unknown>, 'method' | 'path'>,
  input: object,
): string {
  const fields = new Map<string, unknown>(Object.entries(input));
  const filled = path.replace(/:(\w+)/g, (_parameter, name: string) => {
    const value = fields.get(name);
    fields.delete(name);
    return encodeURIComponent(String(value));
  });
  const query = [...fields]
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`);
  return method === 'POST' || query.length === 0 ? filled : `${filled}?${query.join('&')}`;
}

/** The decoded parameters in `pathname`, or null if it does not match the declared path. */
export function matchPath(declared: string, pathname: string): Record<string, string> | null {
  const [expected, found] = [declared.split('/'), pathname.split('/')];
  if (expected.length !== found.length) return null;
  const parameters: Record<string, string> = {};
  for (const [index, segment] of expected.entries()) {
    const value = found[index] ?? '';
    if (segment.startsWith(':')) parameters[segment.slice(1)] = decodeURIComponent(value);
    else if (segment !== value) return null;
  }
  return parameters;
}
