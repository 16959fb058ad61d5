/** Applies and deletes Sites. Neither touches the cluster, or the status that it has reported. */

import { KindRecords } from '../../../core/kinds/records.ts';
import { claimsOfChanges } from '../../../core/model/messages/label-claims.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { confirmLabels } from '../../../core/orchestrator/children/confirmed-labels.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { changeBackupOrders } from '../../../data/core/backup-orders.ts';
import { asInputSource } from '../../values/core/rules.ts';
import { findSiteBySerial } from './declared-sites.ts';
import { SITE_KIND, type SiteSpec } from './schema.ts';

const records = new KindRecords(SITE_KIND, siteLimits.declaredSites);

export const siteRules = asInputSource<SiteSpec>(SITE_KIND, {
  apply(state, site, atMs, changes) {
    const [child] = splitSitePath(site.name);
    const isNode = state.children.get(child)?.record.kind === 'node';
    // The root's first node has the root's name, and that Site stands for all of its nodes.
    const isRoot = site.name === state.name && state.upstream === null;
    if (isNode && !isRoot)
      return refuseRequest(
        'conflict',
        `${child} is a node of this orchestrator, so it cannot be a site or a region`,
      );
    if (isNode && (site.spec.enrol || Object.keys(site.spec.values ?? {}).length > 0))
      return refuseRequest(
        'conflict',
        `${child} is the root, whose nodes get the default values; remove spec.values and spec.enrol`,
      );
    const other = findSiteBySerial(state, site.spec.enrol?.serial);
    if (other && other.name !== site.name)
      return refuseRequest('conflict', `site ${other.name} has the same spec.enrol.serial`);
    const store = () => {
      const member = state.children.get(child);
      if (member && !isNode) confirmLabels(member, claimsOfChanges(site.labels), changes);
      return records.store(state, site, atMs, changes);
    };
    return records.check(state, site) ?? changeSite(state, site.name, changes, store);
  },

  delete: (state, name, _atMs, changes) =>
    changeSite(state, name, changes, () => records.remove(state, name, changes)),
});

/** The time zone and the budget of a site are part of its backup policies. */
function changeSite<T>(state: OrchestratorState, path: string, changes: Changes, change: () => T) {
  return changeBackupOrders(state, state.instancesOn(splitSitePath(path)[0]), changes, change);
}
