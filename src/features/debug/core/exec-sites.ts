/** Finds the sites for a command that runs at all of them (site-events.ts). */
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { matches, type Selector } from '../../../core/model/selector.ts';
import { joinSitePath, splitSitePath } from '../../../core/model/sites/site-path.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { declaredSite } from '../../../services/sites/core/declared-sites.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { problemsOfSites } from '../../../services/values/core/child-specs.ts';
import type { DebugCandidates } from './debug-targets.ts';

export interface ExecSite {
  /** Empty for this orchestrator's own nodes. */
  readonly path: string;
  readonly name: string;
  readonly isOnline: boolean;
}

/**
 * The sites that have one of the instances or should have one, and whose declared labels match. The
 * command fails where the service does not run, so that the site is named.
 */
export function findExecSites(
  context: ViewContext,
  { instances }: Pick<DebugCandidates, 'instances'>,
  selector: Selector,
): ExecSite[] {
  const { observations, state } = context;
  const index = context.local(SiteIndex);
  const found = new Map<string, boolean>();
  const addBelow = (path: string) => {
    const [child, below] = splitSitePath(path);
    const isReached = below === '' || index.statusOf(path)?.contact === 'online';
    found.set(path, isReached && observations.hasSession(child));
  };
  for (const instance of instances) {
    const { child, leaving, place } = instance;
    const host = child ?? place;
    if (host === undefined || leaving !== null) continue;
    if (state.children.get(host)?.record.kind === 'cluster')
      for (const path of findBelow(context, host, instance)) addBelow(path);
    else found.set('', found.get('') || child === null || observations.hasSession(host));
  }
  return [...found]
    .map(([path, isOnline]) => ({ path, name: path || state.name, isOnline }))
    .filter(({ name }) => matches(selector, declaredSite(state, name)?.labels ?? {}))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A site whose report omits some of its services counts, so that it is not skipped silently. */
function findBelow(context: ViewContext, child: string, instance: InstanceRecord): string[] {
  const { state } = context;
  const { level, name } = splitServiceKey(instance.service);
  const spec = state.specOf(instance);
  const lacksInput = (path: string) =>
    isForEachPlace(spec) && problemsOfSites(spec).has(declaredSite(state, path) ? path : '');
  const paths = [...context.local(SiteIndex).statusesOf(child)].flatMap(([below, { overview }]) => {
    const { counts, services } = overview;
    const path = joinSitePath(child, below);
    const levelThere = level + path.split('/').length;
    const mayRun =
      lacksInput(path) ||
      counts.services > services.length ||
      services.some((one) => one.name === name && one.level === levelThere && one.wanted > 0);
    return counts.nodes > 0 && mayRun ? path : [];
  });
  return paths.length > 0 ? paths : [child];
}
