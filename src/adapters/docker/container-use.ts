/**
 * Queries the engine for a container's resource usage (runtime/measure-all-processes of
 * ports/runtime.ts).
 */

import * as z from 'zod/mini';
import type { InstanceUse, WritablePlace } from '../../ports/runtime.ts';
import { IMAGE_VOLUMES_LABEL } from './container-config.ts';
import { type EngineCalls, parseReply, succeeded } from './engine/engine-http.ts';

const amount = z._default(z.number(), 0);

/** GET /containers/{id}/stats. A container that has exited has no statistics. */
const statsSchema = z.looseObject({
  cpu_stats: z.looseObject({ cpu_usage: z.looseObject({ total_usage: amount }) }),
  memory_stats: z.looseObject({
    usage: amount,
    stats: z.nullish(z.looseObject({ total_inactive_file: amount, inactive_file: amount })),
  }),
});

export async function measureContainer(
  engine: EngineCalls,
  container: string,
): Promise<InstanceUse | null> {
  const query = { stream: 'false', 'one-shot': 'true' };
  const reply = await engine.call({ method: 'GET', path: `/containers/${container}/stats`, query });
  if (reply.status === 404 || reply.status === 409 || reply.text === '') return null;
  const { cpu_stats: cpu, memory_stats: memory } = parseReply(statsSchema, succeeded(reply).text);
  if (cpu.cpu_usage.total_usage === 0) return null;
  // Like `docker stats`, exclude the cached files that the kernel can drop immediately.
  const cachedBytes = memory.stats?.total_inactive_file || memory.stats?.inactive_file || 0;
  const memoryBytes = Math.max(0, memory.usage - cachedBytes);
  return { cpuMs: cpu.cpu_usage.total_usage / 1e6, memoryBytes };
}

const text = z._default(z.string(), '');

/** GET /containers/{id}/json?size=true */
const sizeSchema = z.looseObject({
  Config: z.nullish(z.looseObject({ Labels: z.nullish(z.record(z.string(), z.string())) })),
  SizeRw: z.nullish(z.number()),
  GraphDriver: z.nullish(z.looseObject({ Data: z.nullish(z.record(z.string(), z.string())) })),
  ResolvConfPath: z._default(z.string(), ''),
  Mounts: z.nullish(z.array(z.looseObject({ Type: z.string(), Source: text }))),
});

/** The writable layer of the container, and the volumes that the engine has created for it. */
export async function writablePlacesOf(
  engine: EngineCalls,
  container: string,
): Promise<readonly WritablePlace[]> {
  const path = `/containers/${container}/json`;
  const reply = await engine.call({ method: 'GET', path, query: { size: 'true' } });
  if (reply.status === 404) return [];
  const found = parseReply(sizeSchema, succeeded(reply).text);
  const layer = found.GraphDriver?.Data?.UpperDir ?? found.ResolvConfPath;
  const volumes = (found.Mounts ?? []).filter(({ Source, Type }) => Type === 'volume' && Source);
  const imageVolumes = found.Config?.Labels?.[IMAGE_VOLUMES_LABEL];
  return [
    { path: layer, bytes: Math.max(0, found.SizeRw ?? 0) },
    ...volumes.map(({ Source }) => ({ path: Source })),
    ...(imageVolumes ? [{ path: imageVolumes }] : []),
  ];
}
