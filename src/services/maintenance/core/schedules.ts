/** Looks up the maintenance windows of this site, and of the sites below this orchestrator. */

import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { declaredSite, declaredSites } from '../../sites/core/declared-sites.ts';
import type { SiteSchedules } from './message-fields.ts';
import type { MaintenanceSchedule } from './windows.ts';

export class MaintenanceState implements StatePart {
  /** What the parent has sent. */
  schedules: SiteSchedules = [];
  /** The result of the last comparison with the parent's clock, for a start without the parent. */
  isClockSkewed = false;

  toJSON() {
    return { schedules: this.schedules, isClockSkewed: this.isClockSkewed };
  }

  restore(stored: unknown): void {
    Object.assign(this, new MaintenanceState(), stored);
  }
}

/** Undefined if this site may update at any time. */
export function ownScheduleOf(state: OrchestratorState): MaintenanceSchedule | undefined {
  const inherited = state.part(MaintenanceState).schedules.find(({ sites }) => sites.includes(''));
  return inherited ?? rootScheduleOf(state);
}

/** The windows of the root's own nodes, which are those of the Site with the root's name. */
export function rootScheduleOf(state: OrchestratorState): MaintenanceSchedule | undefined {
  if (state.upstream !== null) return undefined;
  const { maintenanceWindows: windows, timeZone } = declaredSite(state, state.name)?.spec ?? {};
  return windows && timeZone ? { windows, timeZone } : undefined;
}

/** What each child is sent. Windows that were declared here take precedence over the parent's. */
export function schedulesByChild(state: OrchestratorState): ReadonlyMap<string, SiteSchedules> {
  const byPath = new Map<string, MaintenanceSchedule>();
  for (const { sites, timeZone, windows } of state.part(MaintenanceState).schedules)
    for (const path of sites) byPath.set(path, { windows, timeZone });
  for (const { name, spec } of declaredSites(state))
    if (spec.maintenanceWindows && spec.timeZone)
      byPath.set(name, { windows: spec.maintenanceWindows, timeZone: spec.timeZone });
  const groups = new Map<string, SiteSchedules[number]>();
  const byChild = new Map<string, SiteSchedules>();
  for (const [path, { timeZone, windows }] of byPath) {
    const [child, below] = splitSitePath(path);
    const key = JSON.stringify([child, timeZone, windows]);
    if (groups.get(key)?.sites.push(below)) continue;
    const group = { windows: [...windows], timeZone, sites: [below] };
    groups.set(key, group);
    if (!byChild.get(child)?.push(group)) byChild.set(child, [group]);
  }
  return byChild;
}
