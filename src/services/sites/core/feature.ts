import type { OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import { siteRules } from './rules.ts';
import { SITE_KIND } from './schema.ts';
import { SiteController } from './site-controller.ts';
import { applyStoredSites, type StoreSites } from './site-store.ts';

/** The share of a peer report that overviews may take. The rest is for children and tasks. */
const SITES_SHARE = 1 / 4;

export const sites: OrchestratorFeature<StoreSites> = {
  rules: { [SITE_KIND]: siteRules },
  commands: { storeSites: applyStoredSites },
  createController: (context) => new SiteController(context),
  fitPeerReport(report, { maxBytes, sizeOf }) {
    let leftBytes = maxBytes * SITES_SHARE;
    const fitting = report.sites?.filter((ofChild) => {
      const bytes = sizeOf(ofChild) + 1;
      if (bytes > leftBytes) return false;
      leftBytes -= bytes;
      return true;
    });
    return { sites: fitting };
  },
};
