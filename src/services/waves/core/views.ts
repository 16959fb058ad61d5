/** Builds the view of a rollout from its stored progress and the reports of its sites. */

import { must } from '../../../core/base/assert.ts';
import type { Wave } from '../../../core/model/rollouts/policy.ts';
import {
  NOT_UPDATED,
  type RolloutSiteView,
  type RolloutView,
} from '../../../core/model/rollouts/view-schema.ts';
import { depthOfSite } from '../../../core/model/sites/site-path.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { ApplicationVersion } from '../../applications/core/records.ts';
import { historyOf } from '../../applications/core/records.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';
import { silentSitesOf } from '../../rollouts/core/silent-sites.ts';
import { currentVersion, isOnTrial } from '../../rollouts/core/versions.ts';
import { SiteIndex } from '../../sites/core/site-index.ts';
import { latestVersionOf } from './follow-versions.ts';
import { clusterOfInstance } from './orders.ts';
import { planWaves, tallyWave } from './progress.ts';
import { explainWaves } from './reasons.ts';
import type { RolloutProgress, RolloutRecord } from './records.ts';
import { servicesOfRollout, wavePolicyOf } from './records.ts';
import type { RolloutSite } from './site-states.ts';
import { assessSites, findOverviewEntry } from './site-states.ts';
import { judgeWave } from './waves.ts';

type WaveView = RolloutView['waves'][number];

export function rolloutView(rollout: RolloutRecord, context: ViewContext): RolloutView {
  const { state } = context;
  const { isUrgent, kind, name, progress, startedAtMs } = rollout;
  const sites = assessSites(rollout, context);
  const version = latestVersionOf(state, rollout);
  const history = kind === 'Application' ? historyOf(state, name) : [];
  const commitOf = (number: number | null) =>
    history.find((one) => one.version === number)?.commit?.id;
  const siteView = (path: string): RolloutSiteView => {
    const { isAffected: _, ...site } = must(sites.get(path), path);
    const running = site.state === 'active' ? version : findRunningVersion(rollout, path, context);
    return { name: path, ...site, version: running, commit: commitOf(running) };
  };
  const overall = describeRollout(rollout, [...sites.values()], context);
  const policy = wavePolicyOf(rollout);
  const planned = policy ? planWaves(state, policy, progress, sites) : [];
  const waves = planned.map(({ sites: paths, wave }, at): WaveView => {
    const hasFailed = judgeWave(wave, tallyWave(rollout, paths, sites)) === 'failed';
    const own = describeWave(progress, wave, at, hasFailed);
    return { name: wave.name, ...own, sites: paths.map(siteView) };
  });
  const listed = new Set(planned.flatMap((one) => one.sites));
  const others = [...sites.keys()].filter((path) => !listed.has(path)).sort();
  if (others.length > 0) {
    const isDone = policy || overall.state === 'complete';
    const shared = isDone ? 'complete' : overall.state === 'halted' ? 'failed' : 'released';
    waves.push({ name: policy ? NOT_UPDATED : 'all', state: shared, sites: others.map(siteView) });
  }
  return {
    kind,
    name,
    version,
    commit: commitOf(version),
    ...overall,
    isUrgent,
    startedAtMs,
    waves,
  };
}

function describeWave(
  { awaited, halt, isComplete, passed, released, soak }: RolloutProgress,
  wave: Wave,
  at: number,
  hasFailed: boolean,
): Pick<WaveView, 'state' | 'untilMs'> {
  if (halt && hasFailed && at < released.length) return { state: 'failed' };
  if (at < passed || isComplete) return { state: 'complete' };
  if (at >= released.length)
    return { state: at === passed && awaited ? 'awaiting-approval' : 'queued' };
  if (!soak) return { state: 'released' };
  return { state: 'soaking', untilMs: soak.atMs + wave.soak - soak.elapsedMs };
}

function describeRollout(
  rollout: RolloutRecord,
  sites: readonly RolloutSite[],
  context: ViewContext,
): Pick<RolloutView, 'state' | 'reason' | 'silentSites'> {
  const { cause, isPaused, progress } = rollout;
  const services = servicesOfRollout(context.state, rollout);
  const views = services.map((one) => serviceView(one, context));
  const halt = progress.halt?.reason ?? views.find((one) => one.halted)?.halted;
  if (halt) return { state: 'halted', reason: halt };
  const waiting = explainWaves(rollout);
  if (isPaused) return { state: 'paused', reason: waiting };
  const reasonOfSilence = views.find((one) => one.silence)?.silence;
  if (reasonOfSilence) {
    const silentSites = silentSitesOf(context.state, services);
    return { state: 'progressing', reason: reasonOfSilence, silentSites };
  }
  const canary = views.find((one) => one.isCanaryReady);
  if (canary || (progress.awaited && progress.passed === progress.released.length))
    return { state: 'awaiting-approval', reason: canary?.reason ?? waiting };
  const count = (...states: RolloutSite['state'][]) =>
    sites.filter(({ state }) => states.includes(state)).length;
  // A member that later releases have not changed still has its last failure.
  const latestMs = Math.max(...services.map((one) => currentVersion(one)?.createdAtMs ?? 0));
  const isLatest = services.map((one) => currentVersion(one)?.createdAtMs === latestMs);
  const failure =
    cause === 'rollback' && views.find((one, at) => one.failedUpdate && isLatest[at])?.failedUpdate;
  const summary = `${count('active')} of ${sites.length} sites run this version`;
  const reason = [failure ? failure.reason : waiting, summary].filter(Boolean).join('; ');
  const isOpen = wavePolicyOf(rollout) ? !progress.isComplete : count('active', 'pinned') === 0;
  const isBusy = count('queued', 'staging', 'staged', 'updating') > 0;
  if (!isBusy && !(sites.length > 0 && (isOpen || services.some(isOnTrial))))
    return { state: 'complete', reason };
  return { state: cause === 'rollback' ? 'rolling-back' : 'progressing', reason };
}

function findRunningVersion(rollout: RolloutRecord, path: string, context: ViewContext) {
  const { state } = context;
  const status = context.local(SiteIndex).statusOf(path);
  const depth = depthOfSite(path);
  const isServing = (one: InstanceRecord) =>
    one.child !== null &&
    clusterOfInstance(state, one) === '' &&
    one.leaving === null &&
    !one.isStaging;
  const running = servicesOfRollout(state, rollout).flatMap((service) => {
    const generation =
      path === state.name
        ? state.instancesOf(service.key).find(isServing)?.generation
        : findOverviewEntry(status, depth, service)?.version;
    return generation === undefined ? [] : { key: service.key, generation };
  });
  if (running.every(({ generation }) => generation === null)) return null;
  if (rollout.kind === 'Service') return running[0]?.generation ?? null;
  const isRunning = ({ generations }: ApplicationVersion) =>
    running.every(({ generation, key }) => {
      const first = generations[key];
      return first === undefined ? generation === null : first <= (generation ?? 0);
    });
  const pinned = rollout.pins.find(({ site }) => site === path)?.version;
  const matching = historyOf(state, rollout.name).filter(isRunning);
  // A site does not list the members that were added after its pinned version.
  const isAsPinned = (one: ApplicationVersion) =>
    one.version === pinned &&
    running.every(({ key }) => one.generations[key] === matching.at(-1)?.generations[key]);
  return (matching.find(isAsPinned) ?? matching.at(-1))?.version ?? null;
}
