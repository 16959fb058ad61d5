/**
 * Volumes: folders that a node keeps for a service. They outlive its instances (docs/volumes.md).
 */
import * as z from 'zod/mini';
import { levelOf, NAME_HINT, NAME_PATTERN, splitLevel } from '../base/ids.ts';
import { limits } from '../base/limits.ts';
import { FULL_NAME_SOURCE } from '../base/namespaces.ts';
import { filePathSchema } from './fields.ts';

const volumeSchema = z.strictObject({
  name: z.string().check(z.regex(NAME_PATTERN, `a name has ${NAME_HINT}`)),
  /** Relative to the working folder of a process; absolute in a container. */
  path: filePathSchema,
});
export const volumesSchema = z.array(volumeSchema).check(z.maxLength(limits.volumes));

/** `db/data`, see `volumeOwner`. */
export const VOLUME_PATTERN = new RegExp(`^${FULL_NAME_SOURCE}(?:\\.[1-9]\\d?)?/[a-z0-9-]{1,63}$`);

interface SpecWithVolumes {
  readonly runtime: string;
  readonly volumes: z.output<typeof volumesSchema>;
  readonly selfOrganising?: unknown;
  readonly update: { readonly order?: string | undefined; readonly strategy: string };
}

/** Two instances never have the same data, so the old one ends before the new one starts. */
export function checkVolumes(spec: SpecWithVolumes): z.core.$ZodRawIssue[] {
  const { runtime, selfOrganising, update, volumes } = spec;
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  if (volumes.length === 0) return issues;
  for (const [at, { name, path }] of volumes.entries()) {
    const isAbsolute = path.startsWith('/');
    if (runtime === 'container' && !isAbsolute)
      refuse(['volumes', at, 'path'], 'an absolute path in the container');
    if (runtime !== 'container' && isAbsolute)
      refuse(['volumes', at, 'path'], 'a path in the working folder, without "/" at its start');
    if (volumes.findIndex((other) => other.name === name || other.path === path) < at)
      refuse(['volumes', at], 'another volume has the same name or path');
  }
  if (selfOrganising !== undefined)
    refuse(['selfOrganising'], 'its instances follow their users, but volumes stay on their node');
  if (update.order === 'start-first')
    refuse(['update', 'order'], 'with volumes, the old instance always stops first');
  if (update.strategy === 'canary')
    refuse(['update', 'strategy'], 'a canary runs beside the old instance, which has the volumes');
  return issues;
}

/**
 * The owner of the volumes of an instance: its service, such as `db`. The service `db` of the
 * parent is another one. It is called `db.1` here, and that of the grandparent `db.2`.
 */
export function volumeOwner(instance: string, service: string): string {
  const level = levelOf(instance);
  return level === 0 ? service : `${service}.${level}`;
}

/** The same owner as a child cluster calls it. */
export function ownerInCluster(owner: string): string {
  const { level, name } = splitLevel(owner);
  return `${name}.${level + 1}`;
}
