/** Waits until the clusters of topologies are formed or gone, and shows the progress. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { followFor } from '../../../cli/api/follow.ts';
import { resourceKind } from '../../../cli/kinds.ts';
import { showProgress, type WaitStatus } from '../../../cli/output/progress.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { TopologyView } from '../core/kinds/topology/schema.ts';

interface WaitOptions {
  readonly timeoutMs: number;
  readonly until: 'running' | 'gone';
}

/** The message to print after `waitForTopologies` succeeds. */
export async function formedMessage(client: ApiClient, name: string): Promise<string> {
  const view = await client.resource(resourceKind('topology'), name);
  const { phase } = view as TopologyView; // the client has checked it
  return phase === 'CANARY'
    ? `topology/${name} has canaries that are ready; next: tendril topology promote ${name}, or revert`
    : `topology/${name} is ready`;
}

/**
 * Waits for the topologies while showing their progress. Throws `topology_failed` or `timed_out`
 * with the reasons.
 */
export async function waitForTopologies(
  client: ApiClient,
  shell: Shell,
  names: readonly string[],
  { timeoutMs, until }: WaitOptions,
): Promise<void> {
  if (names.length === 0) return;
  const open = new Map<string, TopologyView | null>(names.map((name) => [name, null]));
  const progress = showProgress(shell.stderr, () => statusOf(open));
  try {
    for await (const message of followFor(client, ['topology'], timeoutMs)) {
      if (message.kind === 'synced' && until === 'gone')
        for (const [name, view] of open) if (view === null) open.delete(name);
      if (open.size === 0) return;
      if (message.kind !== 'resource' || !open.has(message.name)) continue;
      const view = message.view as TopologyView | null; // the client has checked it
      open.set(message.name, view);
      if (view?.phase === 'FAILED')
        throw problem('topology_failed', new Map([[message.name, view]]));
      if (view === null || isFormed(view)) open.delete(message.name);
      if (open.size === 0) return;
      progress.changed();
    }
    throw problem('timed_out', open);
  } finally {
    progress.end();
  }
}

/**
 * Whether the command can stop waiting. This includes the `CANARY` phase, which lasts until the
 * user promotes or reverts the canaries.
 */
function isFormed({ phase }: TopologyView): boolean {
  return phase === 'READY' || phase === 'CANARY';
}

function statusOf(open: ReadonlyMap<string, TopologyView | null>): WaitStatus {
  const outlines = [...open].map(([name, view]) => outline(name, view));
  const obstacles = [...open].flatMap(([name, view]) =>
    view?.reason ? [{ subject: name, reason: view.reason, text: `${name}: ${view.reason}` }] : [],
  );
  return { outline: outlines.join('; '), summary: outlines.join(', '), obstacles };
}

function outline(name: string, view: TopologyView | null): string {
  if (!view) return `${name} has not started`;
  const ready = view.clusters.filter(({ state }) => state === 'ready').length;
  return `${name} ${ready}/${view.clusters.length} clusters ready`;
}

function problem(
  code: 'timed_out' | 'topology_failed',
  open: ReadonlyMap<string, TopologyView | null>,
): CodedError {
  const details = [...open].map(([name, view]) => ({
    field: `topology/${name}`,
    message: view?.reason || outline(name, view),
  }));
  return new CodedError(code, [...open.keys()].join(', '), details);
}
