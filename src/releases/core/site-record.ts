/** What the log says about an application at a site, as the state of its state machine. */

import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { findHistory, openHistory, subjectOf } from './history.ts';

/** The part of the state that belongs to no single member. */
export interface SiteRecord {
  /** Set while the site has rolled back from the wanted revision. */
  readonly rejection?: { readonly cause: 'failure' | 'request'; readonly reason: string };
  /** See `SiteRevisions.hasRetreated`. */
  readonly hasRetreated?: true;
}

export function siteRecordOf(state: OrchestratorState, service: ServiceRecord): SiteRecord {
  return findHistory(state, subjectOf(service))?.site ?? {};
}

export function storeSiteRecord(
  state: OrchestratorState,
  service: ServiceRecord,
  record: SiteRecord | undefined,
): void {
  openHistory(state, subjectOf(service)).site = record;
}

/** The generation that has the spec which the parent has assigned. */
export function assignedGeneration({ generation, wanted }: ServiceRecord): number {
  return wanted?.generation ?? generation;
}

/** Whether the member neither runs nor stages what its parent wants. */
export function isLagging(service: ServiceRecord): boolean {
  return assignedGeneration(service) !== service.generation;
}

/** Whether the member's wanted version waits for a switch or a rollback to end. */
export function isQueued(state: OrchestratorState, service: ServiceRecord): boolean {
  return isLagging(service) && !siteRecordOf(state, service).rejection;
}
