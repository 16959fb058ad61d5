/** What a user can do with one service at one site. */
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import { LifecycleButtons } from '../../actions/service-actions.tsx';
import { instances } from '../../state/live.ts';
import { nameAtSite } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';

interface ServiceAtSiteProps {
  readonly site: SiteView;
  readonly service: SiteServiceView;
}

export function ServiceAtSiteActions({ site, service }: ServiceAtSiteProps) {
  const { declaredAt, state } = service;
  if (site.state !== 'online' || (declaredAt !== 'here' && declaredAt !== 'site')) return null;
  const name = declaredAt === 'here' ? nameAtSite(site.name, service.name) : service.name;
  const namespace = namespaceOf(service.name);
  return (
    <span class="row-actions">
      {may('logs.read', namespace) && (
        <a
          href={onlyInstanceHref(site, service) ?? href('services', name, site.name.split('/'))}
          aria-label={`Logs of ${service.name} at ${site.name}`}
        >
          Logs
        </a>
      )}
      {may('services.write', namespace) && (
        <LifecycleButtons name={name} isStopped={state === 'STOPPED'} site={site.name} />
      )}
    </span>
  );
}

/** Returns null unless this orchestrator has an instance that is the only one at the site. */
function onlyInstanceHref(site: SiteView, { declaredAt, name, wanted }: SiteServiceView) {
  if (declaredAt !== 'here' || wanted > 1) return null;
  const [only, ...others] = instances.value.filter(
    ({ child, service }) => child === site.name && service === name,
  );
  return only && others.length === 0 ? href('instances', only.id) : null;
}
