/** Builds the view of a rollout from its stored progress and the reports of its sites. */

import { must } from '../../../core/base/assert.ts';
import type { Wave } from '../../../core/model/rollouts/policy.ts';
import {
  NOT_UPDATED,
  type RolloutSiteView,
  type RolloutView,
} from '../../../core/model/rollouts/view-schema.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { commitOfRelease, releaseOf } from '../../../releases/core/numbers.ts';
import { releaseAtSite } from '../../../releases/core/running.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';
import { silentSitesOf } from '../../rollouts/core/silent-sites.ts';
import { currentVersion, isOnTrial } from '../../rollouts/core/versions.ts';
import { SiteReleases } from '../../sites/core/site-releases.ts';
import { planWaves, tallyWave } from './progress.ts';
import { explainWaves } from './reasons.ts';
import type { RolloutProgress, RolloutRecord } from './records.ts';
import { servicesOfRollout, subjectOfRollout, wavePolicyOf } from './records.ts';
import { listActions } from './requests.ts';
import type { RolloutSite, SiteProgress } from './site-states.ts';
import { assessSites, OFFLINE } from './site-states.ts';
import { judgeWave } from './waves.ts';

type WaveView = RolloutView['waves'][number];

export function rolloutView(rollout: RolloutRecord, context: ViewContext): RolloutView {
  const { state } = context;
  const { isUrgent, kind, name, progress, startedAtMs } = rollout;
  const sites = assessSites(rollout, context);
  const subject = subjectOfRollout(rollout);
  const services = servicesOfRollout(state, rollout);
  const version = services[0] ? releaseOf(state, services[0]) : 0;
  const commitOf = (release: number | null) => commitOfRelease(state, subject, release)?.id;
  const pins = new Map(rollout.pins.map((pin) => [pin.site, pin.version]));
  const shownSites = new Map<string, RolloutSiteView>();
  for (const [path, site] of withSiteStates(sites, rollout, context)) {
    const running = site.state === 'active' ? version : releaseAtSite(path, services, context);
    const reason = withoutName(path, site.reason);
    shownSites.set(path, {
      name: path,
      ...site,
      reason,
      version: running,
      commit: commitOf(running),
      pinnedTo: pins.get(path),
    });
  }
  const siteView = (path: string) => must(shownSites.get(path), path);
  const { length: current } = [...shownSites.values()].filter(
    (one) => one.version === version && ['active', 'pinned', 'rolled-back'].includes(one.state),
  );
  const summary = `${current} of ${shownSites.size} sites run this version`;
  const overall = describeRollout(rollout, [...sites.values()], summary, context);
  const policy = wavePolicyOf(rollout);
  const planned = policy ? planWaves(state, policy, progress, sites) : [];
  const waves = planned.map(({ sites: paths, wave }, at): WaveView => {
    const hasFailed = judgeWave(wave, tallyWave(rollout, paths, sites)) === 'failed';
    const own = describeWave(progress, wave, at, hasFailed);
    return { name: wave.name, ...own, sites: paths.map(siteView) };
  });
  const listed = new Set(planned.flatMap((one) => one.sites));
  const others = [...shownSites.keys()].filter((path) => !listed.has(path)).sort();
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
    actions: listActions(state, rollout, overall.state),
    isUrgent,
    startedAtMs,
    waves,
  };
}

/** Adds what the waves ignore: the sites that have no instance, and a person's rollback. */
function withSiteStates(
  sites: ReadonlyMap<string, RolloutSite>,
  rollout: RolloutRecord,
  context: ViewContext,
): ReadonlyMap<string, SiteProgress> {
  const all = new Map<string, SiteProgress>();
  for (const [path, { isAffected: _, shown, ...own }] of sites) all.set(path, shown ?? own);
  for (const [path, status, own] of new SiteReleases(context, [rollout]).atAllSites()) {
    const [{ reason = '', state } = {}] = own;
    const known = all.get(path);
    if (state === 'rolled-back') all.set(path, { state, reason: known?.reason ?? '' });
    else if (known || !state) continue;
    else if (!status) all.set(path, { state: 'offline', reason: 'the site has not joined' });
    else if (status.contact !== 'online') all.set(path, OFFLINE);
    else if (state === 'blocked') all.set(path, { state: 'skipped', reason });
    else if (state === 'starting') all.set(path, { state: 'queued', reason });
  }
  return all;
}

/** The name stands beside the reason already. The only node of a site often has the same one. */
function withoutName(path: string, reason: string): string {
  const prefixes = [path, path.split('/').at(-1)].flatMap((name) => [`${name}: `, `${name} `]);
  return prefixes.reduce(
    (rest, one) => (rest.startsWith(one) ? rest.slice(one.length) : rest),
    reason,
  );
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
  summary: string,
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
  const reason = [failure ? failure.reason : waiting, summary].filter(Boolean).join('; ');
  const isOpen = wavePolicyOf(rollout) ? !progress.isComplete : count('active', 'pinned') === 0;
  const isBusy = count('queued', 'staging', 'staged', 'updating') > 0;
  if (!isBusy && !(sites.length > 0 && (isOpen || services.some(isOnTrial))))
    return { state: 'complete', reason };
  return { state: cause === 'rollback' ? 'rolling-back' : 'progressing', reason };
}
