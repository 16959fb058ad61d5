/** Says which sites a service skips because they lack an input (values/skip-if-missing). */
import { must } from '../../../core/base/assert.ts';
import { AWAITS_CONVERSION } from '../../../core/model/sites/conversion-wait.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { pathOfChild, problemAtChild, problemsOfSites } from './child-specs.ts';
import { valueLimits } from './limits.ts';

/** The problem of each site, by its path. */
type SiteProblems = Iterable<readonly [string, string]>;

/**
 * The sites that should run the service's current version but cannot. A site that `placement` does
 * not select is not among them, unless it is below a region that runs the service everywhere.
 */
export function findSkippedSites(
  state: OrchestratorState,
  service: ServiceRecord,
): ReadonlyMap<string, string> {
  const spec = must(service.specs.get(service.generation), 'current spec');
  const skipped = new Map<string, string>();
  const problems = problemsOfSites(spec);
  if (problems.size === 0 || service.deleting) return skipped;
  const children = new Set<string>();
  for (const { child, leaving, place } of state.instancesOf(service.key))
    if (leaving === null && (child ?? place) !== undefined)
      children.add(pathOfChild(state, child ?? place));
  for (const path of children) {
    const problem = problemAtChild(spec, path);
    if (problem !== null) skipped.set(path || state.name, problem);
  }
  if (isForEachPlace(spec))
    for (const [path, problem] of problems) {
      const [child = '', below] = path.split('/');
      if (below !== undefined && children.has(child)) skipped.set(path, problem);
    }
  return skipped;
}

/** The reason to show in the status of the service. Empty if it skips no site. */
export function explainSkippedSites(state: OrchestratorState, service: ServiceRecord): string {
  return listSkipped(findSkippedSites(state, service)) ?? '';
}

/**
 * Names the declared sites that cannot run `spec`, except those for which `before` had the same.
 */
export function warnOfNewProblems(
  name: string,
  spec: ServiceSpec,
  before: ServiceSpec,
): string | null {
  const known = problemsOfSites(before);
  const added = [...problemsOfSites(spec)].filter(
    ([path, text]) => text !== AWAITS_CONVERSION && known.get(path) !== text,
  );
  const listed = listSkipped(added.map(([path, text]) => [path || 'an undeclared site', text]));
  return listed && `${name} ${listed}`;
}

/** Names the declared and the joined sites that cannot run `spec`, which has its contents. */
export function warnOfLackingSites(state: OrchestratorState, spec: ServiceSpec): string | null {
  const problems = new Map(problemsOfSites(spec));
  if (problems.size === 0) return null;
  const declared = new Set(spec.siteTable?.paths.slice(1).map((path) => path.split('/', 1)[0]));
  const byDefault = problems.get('');
  problems.delete('');
  for (const child of state.children.keys()) {
    const path = pathOfChild(state, child);
    if (byDefault && !declared.has(path)) problems.set(path || state.name, byDefault);
  }
  return listSkipped(problems);
}

function listSkipped(problems: SiteProblems): string | null {
  const all = [...problems].map(([path, text]) => `${path} ${text}`);
  if (all.length === 0) return null;
  const more = all.length - valueLimits.namedSites;
  const named = all.slice(0, valueLimits.namedSites).join('; ');
  return `skips ${all.length === 1 ? 'a site' : 'sites'}: ${named}${more > 0 ? `; and ${more} more` : ''}`;
}
