/** Builds the view of a site for tests of the API and the dashboard. */
import type { SiteView } from '../core/schema.ts';

/** The site is online and healthy, unless `fields` say otherwise. */
export function siteViewOf(name: string, fields: Partial<SiteView> = {}): SiteView {
  return {
    name,
    labels: {},
    isDeclared: true,
    createdAtMs: 0,
    updatedAtMs: 0,
    spec: {},
    state: 'online',
    health: 'healthy',
    reason: '',
    lastContactMs: 0,
    offlineSinceMs: null,
    software: '1.0.0',
    counts: { nodes: 1, onlineNodes: 1, services: 0, readyServices: 0 },
    nodes: [],
    services: [],
    releases: [],
    failedTasks: [],
    ...fields,
  };
}
