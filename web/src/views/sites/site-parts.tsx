/** How a site's last contact, labels and services appear on any page. */
import './sites.css';
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import { healthOfService } from '../../../../src/services/sites/core/site-health.ts';
import { Age } from '../../components/age.tsx';
import type { HealthCondition } from '../../state/health.ts';
import { href } from '../../state/router.ts';
import { labelsOfSite, SITE_STATES } from './site-filter.ts';

export function LastContact({ site }: { readonly site: SiteView }) {
  const { lastContactMs, offlineSinceMs } = site;
  if (lastContactMs === null) return <span class="muted">never</span>;
  if (offlineSinceMs === null) return <>now</>;
  // After a restart, the orchestrator knows only that the last contact was before the restart.
  return (
    <>
      {offlineSinceMs > lastContactMs && 'over '}
      <Age sinceMs={offlineSinceMs} /> ago
    </>
  );
}

/** Each label links to the list of the sites that have it. */
export function SiteLabels({ site }: { readonly site: SiteView }) {
  return (
    <span class="chips">
      {labelsOfSite(site).map((label) => (
        <a key={label} class="chip" href={`${href('sites')}?${new URLSearchParams({ label })}`}>
          {label}
        </a>
      ))}
      {site.pendingLabels?.map((label) => (
        <span key={label} class="chip">
          {label} (pending)
        </span>
      ))}
    </span>
  );
}

/** A service at an offline site is grey, because its state is only the last known one. */
export function conditionAtSite(service: SiteServiceView, site: SiteView): HealthCondition {
  const label = service.state.toLowerCase();
  if (site.state !== 'online') return { health: 'idle', label: `was ${label}` };
  if (service.state === 'STOPPED') return { health: 'idle', label };
  return { health: SITE_STATES[healthOfService(service)].health, label };
}
