/**
 * Labels that an administrator sets or confirms below a cluster are confirmed for that cluster at
 * each orchestrator that forwards the request. They come from the request, never from the response.
 */
import type { FastifyRequest } from 'fastify';
import type * as z from 'zod/mini';
import { claimsOfChanges } from '../../core/model/messages/label-claims.ts';
import { submit } from '../context.ts';
import type { labelNodeBodySchema } from '../schemas.ts';

/** Whether a path in a cluster's API changes the labels of a child, at any depth. */
export function isLabelPath(path: string): boolean {
  const [kind, , action] = path.split('/').slice(-3);
  return (kind === 'nodes' || kind === 'clusters') && action === 'labels';
}

/** Called once the cluster has accepted. A permission inside it confirms nothing here. */
export async function confirmForwarded(
  request: FastifyRequest,
  cluster: string,
  { confirm = [], labels }: z.output<typeof labelNodeBodySchema>,
): Promise<boolean> {
  if (!request.backend.may('nodes.write')) return false;
  const claims = [...confirm, ...claimsOfChanges(labels)];
  const withdraw = Object.keys(labels).filter((key) => labels[key] === null);
  const own = { type: 'labelNode', node: cluster, labels: {}, confirm: claims, withdraw } as const;
  return (await submit(request, own)).effect !== 'unchanged';
}
