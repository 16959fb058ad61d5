/**
 * The next step of a rollout: release a wave, let it soak, wait for an operator, halt or complete.
 *
 * Invariants:
 *  - waves/released-is-fixed: A released wave keeps its sites, whatever happens to their labels or
 *    to the policy. A site that appears later joins a later wave.
 *  - waves/no-silent-skip: A wave that selects no site is passed only by an operator.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import type { Labels } from '../../../core/model/labels.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { RolloutPolicy } from '../../../core/model/rollouts/policy.ts';
import { lengthOfSelectors, REMAINING_WAVE } from '../../../core/model/rollouts/policy.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { hasReleasedMigration } from '../../applications/core/trials.ts';
import { storedHaltOf } from '../../rollouts/core/halts.ts';
import { declaredSite } from '../../sites/core/declared-sites.ts';
import { DESELECTED } from './reasons.ts';
import type { RolloutProgress, RolloutRecord } from './records.ts';
import { NO_SOAK, servicesOfRollout, wavePolicyOf } from './records.ts';
import type { RolloutSite } from './site-states.ts';
import { assessSites } from './site-states.ts';
import { limitUndeclared } from './undeclared-sites.ts';
import type { PlannedWave, WaveTally } from './waves.ts';
import { assignWaves, judgeWave, REMAINING } from './waves.ts';

type RolloutSites = ReadonlyMap<string, RolloutSite>;

/** The released waves with their current settings, followed by the waves to come. */
export function planWaves(
  state: OrchestratorState,
  policy: RolloutPolicy,
  { isComplete, released }: RolloutProgress,
  sites: RolloutSites,
): PlannedWave[] {
  const affected = [...sites].flatMap(([path, { isAffected }]) => (isAffected ? path : []));
  const labels = new Map<string, Labels | undefined>();
  for (const path of affected) {
    const declared = declaredSite(state, path);
    // A child can invent sites below itself, which must not fill a wave and vouch for a version.
    if (declared || !path.includes('/')) labels.set(path, declared?.labels);
  }
  const fixed = released
    .filter(({ wave }) => wave.name !== REMAINING_WAVE)
    .map((one) => ({
      wave: policy.waves.find(({ name }) => name === one.wave.name) ?? one.wave,
      sites: one.sites.filter((path) => sites.get(path)?.isAffected),
    }));
  const isAllReleased = fixed.length < released.length;
  const waves = policy.waves.filter(
    ({ name }) => !isAllReleased && !isComplete && !fixed.some(({ wave }) => wave.name === name),
  );
  const taken = new Set(fixed.flatMap((one) => one.sites));
  const coming = assignWaves({ ...policy, waves }, labels, taken).slice(0, waves.length);
  for (const path of coming.flatMap((one) => one.sites)) taken.add(path);
  const rest = affected.filter((path) => !taken.has(path)).sort();
  const last = rest.length > 0 || isAllReleased ? [{ wave: REMAINING, sites: rest }] : [];
  return [...fixed, ...coming, ...last];
}

export function tallyWave(
  { accepted }: RolloutRecord,
  paths: readonly string[],
  sites: RolloutSites,
): WaveTally {
  const tally = { succeeded: 0, failed: 0, pending: 0, unavailable: 0 };
  const known = new Set(accepted);
  for (const path of paths) {
    const { state } = sites.get(path) ?? {};
    if (state === 'active') tally.succeeded += 1;
    else if (state === 'failed') tally[known.has(path) ? 'unavailable' : 'failed'] += 1;
    else if (state === 'offline' || state === 'skipped') tally.unavailable += 1;
    else tally.pending += 1;
  }
  return tally;
}

interface RolloutFacts {
  readonly state: OrchestratorState;
  readonly rollout: RolloutRecord;
  readonly sites: RolloutSites;
  readonly waves: readonly PlannedWave[];
  /** The steady time since this replica first saw the stored `soak`. */
  readonly soakedMs: number;
  readonly nowMs: number;
}

export function decideProgress(
  rollout: RolloutRecord,
  context: ViewContext,
  soakedMs: number,
  budget: StepBudget,
): RolloutProgress {
  const { nowMs, state } = context;
  const { isPaused, progress } = rollout;
  const policy = wavePolicyOf(rollout);
  const sites = assessSites(rollout, context, budget);
  if (policy) budget.spend(recordsForPlanning(policy, sites.size));
  const waves = policy ? planWaves(state, policy, progress, sites) : [];
  const facts = { state, rollout, sites, waves, soakedMs, nowMs };
  const halt = policy ? (progress.halt ?? findFailedWave(facts)) : findPlainHalt(facts);
  if (!halt && !isPaused) {
    const next = policy && !progress.isComplete ? advanceWaves(facts) : progress;
    return { ...next, halt: undefined, switched: undefined };
  }
  const failed = sitesIn(sites, ['failed']);
  // Without waves, a failed site retries as soon as its values have been corrected.
  const done = [...sitesIn(sites, ['active']), ...(policy ? [] : failed)];
  const all = [...new Set([...(progress.switched ?? []), ...done])];
  // A site that is left out stays held, like one that has switched while it was offline.
  const switched = limitUndeclared(
    state,
    all.filter((path) => sites.has(path)),
  );
  if (!halt) return { ...progress, ...suspendSoak(facts), halt, switched };
  // A failure that is left out halts the resumed rollout again, and is listed then.
  const listed = limitUndeclared(state, failed, new Set(rollout.accepted));
  return { ...progress, halt: { ...halt, sites: listed }, switched, ...NO_SOAK };
}

/**
 * Matching 256 characters of selectors takes about as long as examining one record, and parsing
 * them takes as long as matching them against 16 sites. A wave itself counts as 32 characters.
 */
function recordsForPlanning({ waves }: RolloutPolicy, sites: number): number {
  return ((lengthOfSelectors(waves) + 32 * waves.length) * (sites + 16)) / 256;
}

function sitesIn(sites: RolloutSites, states: readonly RolloutSite['state'][]): string[] {
  return [...sites].flatMap(([path, { state }]) => (states.includes(state) ? path : []));
}

function findFailedWave({ rollout, sites, waves }: RolloutFacts): { reason: string } | undefined {
  const { isComplete, released } = rollout.progress;
  const isOver = ({ isAffected, state }: RolloutSite) =>
    !isAffected || state === 'active' || state === 'failed';
  if (isComplete && [...sites.values()].every(isOver)) return undefined;
  for (const { sites: paths, wave } of waves.slice(0, released.length)) {
    const tally = tallyWave(rollout, paths, sites);
    if (judgeWave(wave, tally) !== 'failed') continue;
    const failed = paths.filter((path) => sites.get(path)?.state === 'failed');
    const accepted = new Set(rollout.accepted);
    const first = failed.find((path) => !accepted.has(path)) ?? '';
    const count = `${failed.length} of ${paths.length} failed in wave ${wave.name}`;
    return { reason: reportedReason(`${first}: ${sites.get(first)?.reason} (${count})`) };
  }
  return undefined;
}

/**
 * halts.ts stops sending the version, and this holds it at the sites that already have it. A
 * migration is also held at the sites that join later.
 */
function findPlainHalt({ rollout, sites, state }: RolloutFacts) {
  const reason = findStoredHalt(state, rollout);
  if (!reason) return undefined;
  // A region's halt lasts until all its sites are updated, so it must not be what holds them.
  if (servicesOfRollout(state, rollout).some((one) => hasReleasedMigration({ state }, one)))
    return sitesIn(sites, ['failed']).length > 0 ? { reason } : undefined;
  const waiting = sitesIn(sites, ['staging', 'staged', 'offline']);
  return rollout.progress.halt || waiting.length > 0 ? { reason } : undefined;
}

export function findStoredHalt(state: OrchestratorState, rollout: RolloutRecord) {
  if (rollout.cause !== 'update') return undefined;
  return servicesOfRollout(state, rollout)
    .map((service) => storedHaltOf(state, service, state.instancesOf(service.key)))
    .find(Boolean);
}

function advanceWaves(facts: RolloutFacts): RolloutProgress {
  const { rollout, sites, state, waves } = facts;
  const progress = { ...rollout.progress, awaited: undefined };
  const { passed, released } = progress;
  const next = waves[passed];
  if (next && passed < released.length) return { ...progress, ...watchWave(facts, next) };
  const affected = [...sites.values()].filter(({ isAffected }) => isAffected);
  if (!next) {
    const hasRun = affected.some((one) => one.state === 'active');
    const isDone = hasRun || (affected.length === 0 && rollout.cause === 'values');
    return isDone ? { ...progress, isComplete: true } : progress;
  }
  const { selectsNone, sites: paths, wave } = next;
  const isOfValues = rollout.cause === 'values';
  const isExempt = rollout.isApproved || (isOfValues && (selectsNone || affected.length === 1));
  if (!isExempt && selectsNone) {
    const selector = wave.sites ? ` (${wave.sites})` : '';
    return { ...progress, awaited: `wave ${wave.name} selects no site to update${selector}` };
  }
  if (!isExempt && wave.approval === 'manual')
    return { ...progress, awaited: `wave ${wave.name} needs approval` };
  // Only the last wave has undeclared sites, and it releases all sites, whatever its list says.
  const added = [...released, { wave, sites: limitUndeclared(state, paths) }];
  return { ...progress, released: added, passed: passed + Number(paths.length === 0) };
}

function watchWave(facts: RolloutFacts, current: PlannedWave): Partial<RolloutProgress> {
  const { nowMs, rollout, sites, soakedMs, waves } = facts;
  const { passed, soak, suspendedSoakMs = 0 } = rollout.progress;
  const { name, soak: soakMs } = current.wave;
  const tally = tallyWave(rollout, current.sites, sites);
  const isOfValues = rollout.cause === 'values';
  if (current.sites.length === 0 && !isOfValues)
    return { ...suspendSoak(facts), awaited: `wave ${name} has no site left to update` };
  // If only deselected sites are left, there is nothing more to prove.
  const isIdle =
    passed > 0 &&
    waves
      .slice(passed)
      .every((one) => one.sites.every((path) => sites.get(path)?.reason === DESELECTED));
  if (isIdle) return { passed: passed + 1, ...NO_SOAK };
  if (judgeWave(current.wave, tally) !== 'succeeded') {
    const awaited = `wave ${name} waits for offline, skipped or failed sites`;
    return { ...suspendSoak(facts), awaited: tally.pending > 0 ? undefined : awaited };
  }
  const elapsedMs = soak ? soak.elapsedMs + soakedMs : suspendedSoakMs;
  const isLast = waves.slice(passed + 1).every((one) => one.sites.length === 0);
  if (elapsedMs >= soakMs || (isOfValues && isLast)) return { passed: passed + 1, ...NO_SOAK };
  const isDue = !soak || soakedMs >= soakMs / limits.soakCheckpoints;
  return isDue ? { soak: { elapsedMs, atMs: nowMs }, suspendedSoakMs: undefined } : {};
}

/** Keeps the time so far, because a site on a poor link would never finish a soak that restarts. */
function suspendSoak({ rollout, soakedMs }: RolloutFacts): Partial<RolloutProgress> {
  const { soak } = rollout.progress;
  return soak ? { soak: undefined, suspendedSoakMs: soak.elapsedMs + soakedMs } : {};
}
