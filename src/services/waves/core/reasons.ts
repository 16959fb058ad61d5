/** Describes a rollout in the status of its services. Each function may return an empty string. */
import { listNames } from '../../../core/base/list-names.ts';
import type { RolloutRecord } from './records.ts';
import { wavePolicyOf } from './records.ts';

export const DESELECTED = 'no longer selected; stops after the last wave';

export function explainWaves(rollout: RolloutRecord | undefined): string {
  if (!rollout) return '';
  const { awaited, isComplete, passed, released, soak } = rollout.progress;
  if (rollout.isPaused) return `the rollout is paused: tendril rollout resume ${rollout.name}`;
  if (!wavePolicyOf(rollout) || isComplete) return '';
  if (awaited) return `${awaited}; to continue: tendril rollout promote ${rollout.name}`;
  const current = released[passed];
  return current ? `wave ${current.wave.name} is ${soak ? 'soaking' : 'released'}` : '';
}

/** Empty unless only a person can continue the rollout. */
export function explainAwaited(rollout: RolloutRecord | undefined): string {
  return rollout?.isPaused || rollout?.progress.awaited ? explainWaves(rollout) : '';
}

export function explainPins(rollout: RolloutRecord | undefined): string {
  const pins = rollout?.pins.map(({ site, version }) => `${site} to version ${version}`) ?? [];
  return pins.length > 0 ? `pinned: ${listNames(pins)}` : '';
}

export const RESTORING = 'starting its last good release first';
