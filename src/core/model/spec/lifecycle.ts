/** When a service's program starts, and whether it starts again (docs/how-to/applications.md). */

import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { shortName } from '../../base/namespaces.ts';
import { durationSchema } from './fields.ts';

const restartSchema = z
  .strictObject({
    /** After which exits the program is restarted. */
    policy: z._default(z.enum(['always', 'on-failure', 'never']), 'always'),
    /** With `on-failure`: how many times the program is restarted. Unlimited by default. */
    maxAttempts: z.optional(z.int().check(z.minimum(1))),
    /**
     * The back-off before the second restart, which doubles with each failure. The first restart is
     * immediate.
     */
    backoff: z._default(durationSchema, 1_000),
    /** The upper limit of the back-off. */
    maxBackoff: z._default(durationSchema, 60_000),
    /** The back-off is reset once the instance has run for this long. */
    resetAfter: z._default(durationSchema, 30_000),
  })
  .check(
    z.refine(({ maxAttempts, policy }) => maxAttempts === undefined || policy === 'on-failure', {
      path: ['maxAttempts'],
      error: 'applies only to policy: on-failure; set that policy, or remove maxAttempts',
    }),
  );

const dependencySchema = z.strictObject({
  /** A service of the same namespace. */
  service: z
    .string()
    .check(z.regex(NAME_PATTERN, `expected a service of the same namespace: ${NAME_HINT}`)),
  condition: z._default(z.enum(['started', 'healthy', 'completed']), 'started'),
  /** With `false`, the instance also starts if that service is missing, stopped or has failed. */
  required: z.optional(z.boolean()),
  /** With `true`, the program is restarted once that service's instances have been replaced. */
  restart: z.optional(z.boolean()),
});
export type ServiceDependency = z.output<typeof dependencySchema>;

export const lifecycleFields = {
  restart: z.prefault(restartSchema, {}),
  /** The services on the same node that an instance waits for before it starts. */
  dependsOn: z.optional(
    z.array(dependencySchema).check(
      maxItems(limits.dependencies),
      z.refine(
        (list) => new Set(list.map(({ service }) => service)).size === list.length,
        'contains a service twice',
      ),
    ),
  ),
};

interface LifecycleSpec {
  readonly runtime: string;
  readonly restart: { readonly policy: string };
  readonly health: { readonly engine?: unknown; readonly readiness?: unknown };
  readonly selfOrganising?: unknown;
}

/** Finds restart policies and health checks that contradict other fields. */
export function checkLifecycle(spec: LifecycleSpec): z.core.$ZodRawIssue[] {
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: string[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  const { engine, readiness } = spec.health;
  if (engine && spec.runtime !== 'container')
    refuse(['health', 'engine'], 'only containers have an engine; use health.readiness');
  else if (engine && readiness)
    refuse(['health', 'engine'], 'decides readiness too; remove either engine or readiness');
  if (spec.selfOrganising && spec.restart.policy !== 'always')
    refuse(['restart', 'policy'], 'a self-organising service must keep running; use always');
  return issues;
}

/** The `dependsOn` of a spec, and the service whose network it shares, which must start first. */
export function startDependenciesOf(spec: {
  readonly dependsOn?: readonly ServiceDependency[] | undefined;
  readonly networkOf?: string | undefined;
}): readonly ServiceDependency[] {
  const { dependsOn = [], networkOf } = spec;
  if (networkOf === undefined || dependsOn.some(({ service }) => service === networkOf))
    return dependsOn;
  return [...dependsOn, { service: networkOf, condition: 'started' }];
}

/**
 * Whether the service is a migration: a one-off step whose completion one of `others` waits for.
 * `others` are the specs of its application.
 */
export function isMigration(
  { service, spec }: { readonly service: string; readonly spec: Pick<LifecycleSpec, 'restart'> },
  others: readonly { readonly dependsOn?: readonly ServiceDependency[] | undefined }[],
): boolean {
  if (spec.restart.policy === 'always') return false;
  const name = shortName(service);
  return others.some(({ dependsOn }) =>
    dependsOn?.some((one) => one.service === name && one.condition === 'completed'),
  );
}

/**
 * Returns a shortest cycle through the service `name`, such as `['a', 'b', 'a']`, or null if there
 * is none. `dependenciesOf` returns the dependencies of a service.
 */
export function findDependencyCycle(
  name: string,
  dependenciesOf: (name: string) => readonly Pick<ServiceDependency, 'service'>[] | undefined,
): string[] | null {
  const paths = new Map([[name, [name]]]);
  for (const [current, path] of paths)
    for (const { service } of dependenciesOf(current) ?? []) {
      if (service === name) return [...path, name];
      if (!paths.has(service)) paths.set(service, [...path, service]);
    }
  return null;
}
