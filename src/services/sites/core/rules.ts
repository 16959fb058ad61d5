/** Applies and deletes Sites. Neither touches the cluster, or the status that it has reported. */

import { KindRecords } from '../../../core/kinds/records.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { asInputSource } from '../../values/core/rules.ts';
import { findSiteBySerial } from './declared-sites.ts';
import { SITE_KIND, type SiteSpec } from './schema.ts';

const records = new KindRecords(SITE_KIND, siteLimits.declaredSites);

export const siteRules = asInputSource<SiteSpec>(SITE_KIND, {
  apply(state, site, atMs, changes) {
    const [child] = splitSitePath(site.name);
    if (state.children.get(child)?.record.kind === 'node')
      return refuseRequest(
        'conflict',
        `${child} is a node of this orchestrator, so it cannot be a site or a region`,
      );
    const other = findSiteBySerial(state, site.spec.enrol?.serial);
    if (other && other.name !== site.name)
      return refuseRequest('conflict', `site ${other.name} has the same spec.enrol.serial`);
    return records.check(state, site) ?? records.store(state, site, atMs, changes);
  },

  delete: (state, name, _atMs, changes) => records.remove(state, name, changes),
});
