/** How far a rollout has got and what it waits for, as `--wait` shows it. */

import { formatAge } from '../../../cli/output/age.ts';
import type { WaitStatus } from '../../../cli/output/progress.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { downloadedShare, showsProgress } from '../../../core/model/download-progress.ts';
import {
  NOT_UPDATED,
  type RolloutSiteView,
  type RolloutView,
} from '../../../core/model/rollouts/view-schema.ts';

interface RolloutDelay {
  readonly reason: string;
  /** Infinite if only an operator can end the delay. */
  readonly lastsMs: number;
  /** The `tendril rollout` command to suggest. */
  readonly command: 'promote' | 'resume' | 'skip' | 'status';
}

export function sitesToUpdate({ waves }: RolloutView): RolloutSiteView[] {
  return waves
    .flatMap(({ name, sites }) => (name === NOT_UPDATED ? [] : sites))
    .filter(({ state }) => state !== 'pinned' && state !== 'rolled-back');
}

/** The sites that lack the release or may lack it, and that are not switching to it. */
export function findSkippedInRollout({ state, version, waves }: RolloutView): RolloutSiteView[] {
  const sites = waves.flatMap((wave) => wave.sites);
  const isCanary = state === 'awaiting-approval' && sites.length === 1;
  return sites.filter(
    (site) =>
      ['offline', 'skipped', 'failed'].includes(site.state) ||
      (site.version !== version &&
        site.state !== 'updating' &&
        !(isCanary && site.state === 'queued')),
  );
}

function releasedSites({ waves }: RolloutView): RolloutSiteView[] {
  return waves.flatMap(({ sites, state }) =>
    state === 'queued' || state === 'awaiting-approval' ? [] : sites,
  );
}

/** Undefined while a released site is downloading, updating, or waiting for an update lock. */
export function findRolloutDelay(view: RolloutView, nowMs: number): RolloutDelay | undefined {
  const lastsMs = Number.POSITIVE_INFINITY;
  if (view.silentSites) {
    const reason = `${listNames(view.silentSites)} went silent during the switch`;
    return { reason, lastsMs, command: 'skip' };
  }
  const released = releasedSites(view);
  if (released.some(({ state }) => state === 'updating')) return undefined;
  const wave = view.waves.find(({ state }) => state !== 'complete');
  if (view.state === 'paused') {
    const isHeld = sitesToUpdate(view).some(({ hold, state }) => hold || state === 'queued');
    if (!isHeld && wave?.state !== 'soaking') return undefined;
    return { reason: 'the rollout is paused', lastsMs, command: 'resume' };
  }
  if (wave?.state === 'awaiting-approval') {
    const problem = wave.sites.length > 0 ? 'needs approval' : 'has no sites, and needs approval';
    return { reason: `wave ${wave.name} ${problem}`, lastsMs, command: 'promote' };
  }
  const until = (atMs: number, reason: string): RolloutDelay => ({
    reason: `${reason} ${formatAge(atMs - nowMs)}`,
    lastsMs: Math.max(0, atMs - nowMs),
    command: 'status',
  });
  if (wave?.untilMs) return until(wave.untilMs, `wave ${wave.name} soaks for another`);
  const held = released.filter(({ state }) => state === 'staging' || state === 'staged');
  if (view.isUrgent || held.some(({ hold, state }) => hold !== 'window' || state !== 'staged'))
    return undefined;
  const [next] = held.sort((a, b) => (a.untilMs ?? 0) - (b.untilMs ?? 0));
  if (!next?.untilMs) return undefined;
  return until(next.untilMs, `the maintenance window of ${next.name} opens in`);
}

export function describeSiteProgress(view: RolloutView, nowMs: number): WaitStatus {
  const sites = sitesToUpdate(view);
  const active = sites.filter(({ state }) => state === 'active');
  const count = `${view.name} ${active.length}/${sites.length} sites`;
  const wave = view.waves.length > 1 && view.waves.find(({ state }) => state !== 'complete');
  const summary = wave ? `${count}, wave ${wave.name}` : count;
  const delay = view.silentSites ? view.reason : findRolloutDelay(view, nowMs)?.reason;
  const explained = releasedSites(view)
    .filter(({ reason, state }) => reason !== '' && state !== 'pinned')
    .filter(({ hold, state }) => state !== 'staged' || (hold !== 'release' && !delay))
    .sort((a, b) => relevanceOf(b) - relevanceOf(a));
  const obstacles = [
    ...(delay ? [{ subject: view.name, reason: delay, text: `${count}, ${delay}` }] : []),
    ...explained.map(({ name, reason }) => ({
      subject: view.name,
      reason,
      text: `${count}, ${name}: ${reason}`,
    })),
  ];
  const ratio = sites.reduce((sum, site) => sum + progressOf(site), 0) / sites.length;
  return { outline: obstacles[0]?.text ?? summary, summary, obstacles, ratio };
}

function relevanceOf({ reason, state }: RolloutSiteView): number {
  return showsProgress(reason) ? 3 : ['staged', 'staging', 'updating'].indexOf(state);
}

/** The download is the first half of a site's progress. */
function progressOf({ reason, state }: RolloutSiteView): number {
  if (state === 'active') return 1;
  return (downloadedShare(reason) ?? Number(state === 'staged' || state === 'updating')) / 2;
}
