/** Follows moves to their end. They continue if the command is interrupted. */
import { setTimeout as sleep } from 'node:timers/promises';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { hasMoveEnded } from '../core/records.ts';
import { moveListSchema, type VolumeMoveView } from '../core/schema.ts';

const POLL_MS = 500;
/** How long to wait for the nodes to clean up, which an offline node does when it returns. */
const CLEANUP_POLLS = 30;

export async function listMoves({ transport }: ApiClient): Promise<VolumeMoveView[]> {
  return accept(moveListSchema, await transport.json('GET', '/v1/volume-moves')).items;
}

/** Follows the latest move of each instance that is still on the node. */
export async function followDrain(client: ApiClient, shell: Shell, node: string): Promise<void> {
  const lists = Promise.all([client.instances(), listMoves(client)]);
  const [instances, moves] = await unlessForbidden(lists, [[], []]);
  const latest = instances
    .filter(({ child }) => child === node)
    .flatMap(({ id }) => moves.findLast((move) => move.instances.includes(id)) ?? []);
  const drained = moves.filter((move) => latest.includes(move));
  await followMoves(client, shell, drained);
}

/** Throws `move_failed` if any of the moves fails, or `timed_out` if its services do not start. */
export async function followMoves(
  client: ApiClient,
  shell: Shell,
  moves: readonly VolumeMoveView[],
): Promise<void> {
  const ended: VolumeMoveView[] = [];
  for (const move of moves) {
    const last = await waitForMove(client, shell, move);
    ended.push(last);
    for (const line of describeOutcome(last)) shell.stdout.write(printable(`${line}\n`));
  }
  const details = ended.flatMap(({ instances, problem }) =>
    problem ? { field: instances.join(', '), message: problem } : [],
  );
  if (ended.some(({ phase }) => phase === 'failed'))
    throw new CodedError('move_failed', '', details);
  if (details.length === 0) return;
  const hint = 'Check the logs of the new instances. To go back, migrate them again.';
  throw new HintedError('timed_out', 'the services are not ready after their move', details, hint);
}

export async function waitForMove(
  client: ApiClient,
  shell: Shell,
  first: VolumeMoveView,
): Promise<VolumeMoveView> {
  let move = first;
  const progress = showProgress(shell.stderr, () => {
    const { id, sentBytes = 0, waitsFor } = move;
    const text = [describePhase(move), waitsFor].filter(Boolean).join('; ');
    const summary = sentBytes >= 1024 ? `${text} (${roundBytes(sentBytes)} sent)` : text;
    return { outline: summary, summary, obstacles: [{ subject: id, reason: text, text }] };
  });
  try {
    for (let polls = 0; polls < CLEANUP_POLLS; progress.changed()) {
      if (hasMoveEnded(move) && move.pendingNodes.length === 0) break;
      if (hasMoveEnded(move)) polls += 1;
      await sleep(POLL_MS);
      const moves = await listMoves(client).catch((error: unknown) => {
        const code = error instanceof CodedError && error.code;
        if (code !== 'unreachable' && code !== 'unavailable') throw error;
        return [{ ...move, waitsFor: 'the orchestrator is not responding' }];
      });
      const found = moves.find(({ id }) => id === first.id);
      if (!found) throw new CodedError('not_found', 'the move; see tendril get instances');
      move = found;
    }
    return move;
  } finally {
    progress.end();
  }
}

function describePhase({ instances: [first], phase, to }: VolumeMoveView): string {
  return {
    queued: `${first} is queued`,
    preparing: `preparing ${to}`,
    copying: `copying the data of ${first} to ${to}`,
    switching: `stopping ${first} and copying the rest`,
    starting: `starting on ${to}`,
    moved: 'deleting the old copy',
    failed: 'undoing the move',
  }[phase];
}

function describeOutcome(move: VolumeMoveView): string[] {
  const { from, hostFolders, instances, pendingNodes, phase, to, volumes } = move;
  const pending = pendingNodes.map((node) => `${node} will clean up when it responds`);
  if (phase === 'failed') return pending;
  return [
    ...instances.map((id) => `instance/${id} moved from ${from} to ${to}`),
    ...volumes.map((name) => `volume/${name} moved`),
    ...hostFolders.map((path) => `${path} copied; its old files stay on ${from}`),
    ...pending,
  ];
}
