import type { ResourceKind } from '../../../core/kinds/kind.ts';
import { sitePathSchema } from '../../../core/model/sites/site-path.ts';
import { warnOfSource } from '../../values/core/value-changes.ts';
import { siteColumns } from './columns.ts';
import { SITE_KIND, type SiteSpec, type SiteView, siteSchema, siteViewSchema } from './schema.ts';
import { deadlineMsOf } from './serial.ts';
import { siteView, siteViews, visibleSite } from './site-views.ts';

export const siteKind: ResourceKind<SiteSpec, SiteView> = {
  kind: SITE_KIND,
  since: 1,
  singular: 'site',
  plural: 'sites',
  short: [],
  // Labels and values decide which secrets and settings the services of every namespace get.
  permissions: { read: 'nodes.read', write: 'system.write' },
  summary: 'the labels, time zone, position and values of a site, and its last known state',
  schema: siteSchema,
  nameSchema: sitePathSchema,
  viewSchema: siteViewSchema,
  columns: siteColumns,
  keysField: 'values',
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: SITE_KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: SITE_KIND, name }),
  views: siteViews,
  view: siteView,
  briefView: (site) => ({ ...site, nodes: [], services: [], releases: [], failedTasks: [] }),
  visibleView: visibleSite,
  warning(record, { nowMs, state }) {
    const { name, spec } = record;
    const isLate = spec.enrol && deadlineMsOf(spec.enrol) <= nowMs && !state.children.has(name);
    return isLate
      ? 'spec.enrol.until has passed, so the box will wait for tendril node approve'
      : warnOfSource(state, { kind: SITE_KIND, name, record });
  },
};
