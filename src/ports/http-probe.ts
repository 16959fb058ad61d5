/** Sends HTTP health checks to programs on this machine. */
import type { Result } from '../core/base/result.ts';

export interface HttpProbe {
  /**
   * Sends a GET to a port on this machine, and returns the response status or the reason why there
   * was no response. Redirects are not followed, and the body is not read. Aborting `signal` closes
   * the connection. Rejects if this machine cannot send the request.
   */
  get(port: number, path: string, signal: AbortSignal): Promise<Result<number, string>>;
}
