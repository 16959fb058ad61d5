/**
 * Starts containers, including helpers, after a look at where their mounts would end up.
 *
 *  - docker/kernel-mounts-stay: No link that the node can read in a container's layers or volumes
 *    leads a mount to /, /dev, /proc or /sys. A link that appears during the start is the OCI
 *    runtime's concern, because an engine offers no pause between mounting and running (ADR 0038).
 */

import * as z from 'zod/mini';
import { CodedError } from '../../core/model/errors.ts';
import { isReserved, KERNEL_FOLDERS, toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { ContainerSpec } from '../shared/containers/container-settings.ts';
import { describeReplacement, mayCoverReserved } from '../shared/containers/kernel-mounts.ts';
import type { EngineApi, StartOutcome } from './engine/engine-api.ts';
import { found, parseReply } from './engine/engine-http.ts';
import { MountResolver, type PlannedMount } from './mount-resolver.ts';

const strings = z.nullish(z.record(z.string(), z.string()));
const layoutSchema = z.looseObject({
  GraphDriver: z.nullish(z.looseObject({ Data: strings })),
  HostConfig: z.looseObject({ Tmpfs: strings }),
  Mounts: z.nullish(z.array(z.looseObject({ Source: z.string(), Destination: z.string() }))),
});

/**
 * Checks at every start, because the previous run may have left links behind. Rejects with
 * `runtime_failed` if a mount is unsafe, and keeps the container.
 */
export async function checkAndStart(
  engine: EngineApi,
  container: string,
  hostMounts: ContainerSpec['mounts'] = [],
): Promise<StartOutcome> {
  const reply = await engine.calls.call({ method: 'GET', path: `/containers/${container}/json` });
  if (!found(reply)) return { kind: 'no_container' };
  const message = await findProblem(parseReply(layoutSchema, reply.text), hostMounts);
  if (message !== null) throw new CodedError('runtime_failed', message);
  return await engine.startContainer(container);
}

async function findProblem(
  { GraphDriver, HostConfig, Mounts }: z.output<typeof layoutSchema>,
  hostMounts: ContainerSpec['mounts'],
): Promise<string | null> {
  const { LowerDir = '', UpperDir = '' } = GraphDriver?.Data ?? {};
  const resolver = new MountResolver([UpperDir, ...LowerDir.split(':')].filter(Boolean));
  const hostSources = hostMounts.map(({ source }) => toAbsolutePath(source));
  const mounts: PlannedMount[] = [
    ...[...KERNEL_FOLDERS, ...Object.keys(HostConfig.Tmpfs ?? {})].map((target) => ({ target })),
    ...(Mounts ?? []).map(({ Destination, Source }) => ({
      target: Destination,
      source: Source,
      isHostPath: hostSources.includes(toAbsolutePath(Source)),
    })),
  ];
  for await (const [{ isHostPath, source, target }, destination] of resolver.resolve(mounts)) {
    const isAsGiven = `${toAbsolutePath(target)}/`.startsWith(`${destination}/`);
    if (KERNEL_FOLDERS.includes(target) && !isAsGiven)
      return `${target} is a symbolic link in the image`;
    if (!isReserved(destination)) continue;
    const isChosen = source
      ? isHostPath && mayCoverReserved(source, isAsGiven ? toAbsolutePath(target) : destination)
      : isAsGiven;
    if (!isChosen) return describeReplacement(target, destination);
  }
  return null;
}
