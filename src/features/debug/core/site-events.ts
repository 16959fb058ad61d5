/**
 * One command in a service at all of its sites. The orchestrator opens an ordinary debug session to
 * each site, and sends the client one `SiteEvent` in each WebSocket message.
 *
 *  - debug/every-site-accounted: The first event names all sites, and each of them gets exactly one
 *    result. A client therefore knows which results a broken connection has cost.
 */

export type SiteExit =
  | { readonly type: 'exited'; readonly site: string; readonly exitCode: number }
  /** The command has not started at an offline site. After a failure, it may have. */
  | { readonly type: 'offline' | 'failed'; readonly site: string; readonly problem: string };

export type SiteEvent =
  | { readonly type: 'sites'; readonly sites: readonly string[] }
  | { readonly type: 'output' | 'errors'; readonly site: string; readonly line: string }
  | SiteExit;

export function hasSucceeded(result: SiteExit): boolean {
  return result.type === 'exited' && result.exitCode === 0;
}

export function describeResult(result: SiteExit): string {
  return result.type === 'exited' ? `exit code ${result.exitCode}` : result.problem;
}

/** The result of a site that had none when the client's connection ended. */
export function lostResult(site: string): SiteExit {
  return { type: 'failed', site, problem: 'the connection was lost; the command may have run' };
}

export function summariseResults(results: readonly SiteExit[]): string {
  const succeeded = results.filter(hasSucceeded).length;
  const offline = results.filter(({ type }) => type === 'offline').length;
  const failed = results.length - succeeded - offline;
  return `${succeeded} succeeded, ${failed} failed, ${offline} offline`;
}
