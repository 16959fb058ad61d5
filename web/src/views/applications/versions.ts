/** Describes the versions of an application, and finds the one that a site runs. */
import type {
  ApplicationVersionView,
  ApplicationView,
} from '../../../../src/services/applications/core/view-schema.ts';
import type { SiteServiceView } from '../../../../src/services/sites/core/schema.ts';
import type { HealthCondition } from '../../state/health.ts';
import type { LiveApplication } from './live-application.ts';

export function versionCondition(
  { outcome, version }: ApplicationVersionView,
  current: number,
): HealthCondition {
  if (outcome === 'failed') return { health: 'bad', label: 'failed' };
  if (version !== current)
    return { health: 'idle', label: outcome === 'worked' ? 'worked' : 'incomplete' };
  return outcome === 'worked'
    ? { health: 'good', label: 'current' }
    : { health: 'busy', label: 'updating' };
}

/** How the version came about, such as `Rolled back to version 2 by ada`. */
export function describeCause({ author, cause, sameAs }: ApplicationVersionView): string {
  if (cause === 'failure') return `Rolled back to version ${sameAs} automatically`;
  const action = cause === 'apply' ? 'Applied' : `Rolled back to version ${sameAs}`;
  return author === undefined ? action : `${action} by ${author}`;
}

/** The versions other than the current one, newest first, and the one that a rollback suggests. */
export function findRollbackChoices({ versions }: Pick<ApplicationView, 'versions'>) {
  const originOf = (number: number | undefined): number | undefined => {
    const sameAs = versions.find(({ version }) => version === number)?.sameAs;
    return sameAs === undefined ? number : originOf(sameAs);
  };
  const [current, ...earlier] = versions.toReversed();
  // Restoring what a rollback has already restored would change nothing.
  const others = earlier.filter(({ version }) => originOf(version) !== originOf(current?.version));
  const suggested =
    others.find(({ outcome }) => outcome === 'worked') ??
    earlier.find(({ outcome }) => outcome !== 'failed') ??
    earlier[0];
  return { earlier, suggested };
}

/**
 * The newest version that all of a site's members have reached, or null if the history has none.
 * Sites report only the generations of services, which restarts and site values also increase.
 */
export function findVersionAtSite(
  { services, spec, versions }: Pick<LiveApplication, 'services' | 'spec' | 'versions'>,
  members: readonly Pick<SiteServiceView, 'name' | 'version'>[],
): number | null {
  const running = members.flatMap(({ name, version }) =>
    version === null ? [] : { name, version },
  );
  if (running.length === 0) return null;
  const reached = versions.filter(({ generations }) =>
    running.every(({ name, version }) => version >= (generations[name] ?? Infinity)),
  );
  // Unless the services may run apart, a site that lacks one is still on a version without it.
  const isExpected = (name: string) =>
    !spec.spread && !services.some((one) => one.name === name && one.spec.replicas === 0);
  const complete = reached.findLast(({ generations }) =>
    Object.keys(generations).every(
      (name) => !isExpected(name) || running.some((one) => one.name === name),
    ),
  );
  return (complete ?? reached.at(-1))?.version ?? null;
}
