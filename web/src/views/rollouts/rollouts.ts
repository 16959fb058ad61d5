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
export function releaseCondition(rollout: RolloutView): HealthCondition {
  return rollout.state === 'complete' && findFailedUpdate(rollout)
    ? { health: 'warning', label: 'rolled back' }
    : rolloutCondition(rollout);
}

/** After a failure, the rollout has the number of the good version, so both are named. */
export function describeVersion(rollout: RolloutView): string {
  const { generation = rollout.version } = findFailedUpdate(rollout) ?? {};
  const failed = generation === rollout.version ? '' : `${generation} failed, back to `;
  return failed + versionWithCommit(rollout);
}

function findFailedUpdate({ kind, name }: RolloutView) {
  const owners = kind === 'Service' ? services.value : applications.value;
  return owners.find((one) => one.name === name)?.failedUpdate;
}

export function sortByAttention<One extends { readonly state: AnyState }>(all: readonly One[]) {
  return all.toSorted((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
}

/** A rollout is shown on the page of its application or service. */
export function rolloutHref(kind: string, name: string): string {
  return href(kind === 'Service' ? 'services' : 'applications', name);
}

export function versionWithCommit({
  commit,
  version,
}: Pick<RolloutSiteView, 'commit' | 'version'>) {
  return `${version ?? ''}${commit ? ` (${commit.slice(0, 8)})` : ''}`;
}
