/** Divides sites into waves, and judges a wave. Applications, upgrades and reboots share this. */
import type { Labels } from '../../../core/model/labels.ts';
import {
  REMAINING_WAVE,
  type RolloutPolicy,
  type Wave,
} from '../../../core/model/rollouts/policy.ts';
import {
  matchesParsed,
  type ParsedLabels,
  parseLabels,
  parseSelector,
} from '../../../core/model/selector.ts';

export interface WaveWithSites {
  readonly wave: Wave;
  /** The paths of the sites, sorted. */
  readonly sites: readonly string[];
}

export interface PlannedWave extends WaveWithSites {
  /** The wave would have no site even if no earlier wave had taken any. */
  readonly selectsNone?: boolean;
}

/** Selectors are not cached, because a parsed one is far larger than its text. */
const parsedLabels = new WeakMap<Labels, ParsedLabels>();
const NO_LABELS: ParsedLabels = new Map();

function parseOnce(labels: Labels | undefined): ParsedLabels {
  if (!labels) return NO_LABELS;
  const known = parsedLabels.get(labels);
  if (known) return known;
  const parsed = parseLabels(labels);
  parsedLabels.set(labels, parsed);
  return parsed;
}

/**
 * Puts each site in the first wave that selects it, and the others in a last wave. A share is taken
 * in the order of the paths, so that the same sites come first in every rollout. The `taken`
 * sites count towards the size of a share, but get no wave.
 */
export function assignWaves(
  { waves }: RolloutPolicy,
  labelsBySite: ReadonlyMap<string, Labels | undefined>,
  taken: ReadonlySet<string> = new Set(),
): PlannedWave[] {
  const all = [...labelsBySite.keys()].sort();
  const free = new Set(all.filter((path) => !taken.has(path)));
  const assigned = waves.map((wave) => {
    const selector = parseSelector(wave.sites ?? '');
    const selected = all.filter(
      (path) => selector.ok && matchesParsed(selector.value, parseOnce(labelsBySite.get(path))),
    );
    const size = Math.ceil((selected.length * (wave.share ?? 100)) / 100);
    const sites = selected.filter((path) => free.has(path)).slice(0, size);
    for (const path of sites) free.delete(path);
    return { wave, sites, selectsNone: selected.length === 0 };
  });
  return free.size > 0 ? [...assigned, { wave: REMAINING, sites: [...free] }] : assigned;
}

export const REMAINING: Wave = {
  name: REMAINING_WAVE,
  soak: 0,
  maxFailed: 0,
  minSuccessful: 1,
  approval: 'automatic',
};

export interface WaveTally {
  readonly succeeded: number;
  readonly failed: number;
  /** Sites that are online and will get there, such as those that wait for their window. */
  readonly pending: number;
  /** Sites that are offline or cannot update now. */
  readonly unavailable: number;
}

/** Whether a released wave has failed, has succeeded apart from its soak time, or must wait. */
export function judgeWave(
  { maxFailed, minSuccessful }: Wave,
  { failed, pending, succeeded, unavailable }: WaveTally,
): 'failed' | 'succeeded' | 'pending' {
  const size = succeeded + failed + pending + unavailable;
  const minimum = Math.min(minSuccessful, size);
  if (failed * 100 > size * maxFailed || size - failed < minimum) return 'failed';
  return pending === 0 && succeeded >= minimum ? 'succeeded' : 'pending';
}
