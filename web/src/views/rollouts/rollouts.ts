/** The states of rollouts, waves and sites, and the addresses of rollouts. */
import type {
  RolloutSiteView,
  RolloutView,
} from '../../../../src/core/model/rollouts/view-schema.ts';
import type { HealthCondition, HealthLevel } from '../../state/health.ts';
import { applications, services } from '../../state/live.ts';
import { href } from '../../state/router.ts';

export type RolloutWave = RolloutView['waves'][number];
type AnyState = (RolloutView | RolloutWave | RolloutSiteView)['state'];

/** The states that need attention come first. */
const HEALTH: Readonly<Record<AnyState, HealthLevel>> = {
  halted: 'bad',
  failed: 'bad',
  'awaiting-approval': 'warning',
  paused: 'warning',
  'rolling-back': 'warning',
  offline: 'warning',
  skipped: 'warning',
  progressing: 'busy',
  released: 'busy',
  soaking: 'busy',
  updating: 'busy',
  staging: 'busy',
  staged: 'idle',
  queued: 'idle',
  pinned: 'idle',
  'rolled-back': 'idle',
  active: 'good',
  complete: 'good',
};
const ORDER = Object.keys(HEALTH);

export function rolloutCondition({ state }: { readonly state: AnyState }): HealthCondition {
  return { health: HEALTH[state], label: state.replace('-', ' ') };
}

/** A rollback is a rollout too, but a complete one must not look like a successful release. */
export function releaseCondition({ kind, name, state }: RolloutView): HealthCondition {
  const owners = kind === 'Service' ? services.value : applications.value;
  return state === 'complete' && owners.some((one) => one.name === name && one.failedUpdate)
    ? { health: 'warning', label: 'rolled back' }
    : rolloutCondition({ state });
}

export function sortByAttention<One extends { readonly state: AnyState }>(all: readonly One[]) {
  return all.toSorted((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
}

export function rolloutHref(kind: string, name: string): string {
  return `${href('rollouts', name)}${kind === 'Service' ? '?kind=Service' : ''}`;
}

export function versionWithCommit({
  commit,
  version,
}: Pick<RolloutSiteView, 'commit' | 'version'>) {
  return `${version ?? ''}${commit ? ` (${commit.slice(0, 8)})` : ''}`;
}
