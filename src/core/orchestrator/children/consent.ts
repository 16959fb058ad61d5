/** Refuses maintenance that gives up data or stops a site, unless the operator has consented. */

import { placeOfInstance } from '../../../services/reconcile/core/instance-place.ts';
import type { Places } from '../../../services/reconcile/core/places.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ErrorDetail } from '../../model/errors.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { OrchestratorState } from '../state/state.ts';

/**
 * Returns a refusal if the child has volumes or host folders whose data would be lost, and null
 * otherwise. Each detail names one of them, such as `volume/db/data`.
 */
export function refuseDataLoss(state: OrchestratorState, child: string): RequestRefusal | null {
  const details = new Map<string, ErrorDetail>();
  const records = state.volumes.allAt(child);
  for (const { name } of records) {
    const field = `volume/${name}`;
    const folders = records.flatMap((one) => (one.name === name && one.folders) || []);
    const paths = folders.length > 0 ? ` (${folders.join(', ')})` : '';
    details.set(field, { field, message: `its service would start without this data${paths}` });
  }
  if (details.size === 0) return null;
  const what = `${child} has ${details.size} ${details.size === 1 ? 'volume' : 'volumes'}`;
  return {
    code: 'would_lose_data',
    what,
    details: [...details.values()].slice(0, limits.consentDetails),
  };
}

/**
 * Returns a refusal if draining the child would leave a site without one of its per-site or
 * per-node services, and null otherwise. Each detail names an affected instance. `placesOf` returns
 * where a spec could run if the child `without` were gone.
 */
export function refuseOutage(
  state: OrchestratorState,
  child: string,
  placesOf: (service: string, spec: ServiceSpec, without: string) => Places,
): RequestRefusal | null {
  const member = state.children.get(child);
  if (!member || member.draining) return null;
  const isCluster = member.record.kind === 'cluster';
  const isOwnNodes = (place: string) => state.children.get(place)?.record.kind !== 'cluster';
  const details: ErrorDetail[] = [];
  for (const service of state.services.values()) {
    const spec = service.specs.get(service.generation);
    if (!spec || !isForEachPlace(spec) || service.deleting) continue;
    // An instance with data stays on a drained node, until the site's last node is drained too.
    const affected = state.instancesOf(service.key).filter((instance) => {
      if (instance.leaving !== null || instance.child === null) return false;
      return isCluster
        ? instance.child === child
        : isOwnNodes(placeOfInstance(state, spec, instance) ?? '');
    });
    if (affected.length === 0) continue;
    if (!isCluster && [...placesOf(service.key, spec, child).keys()].some(isOwnNodes)) continue;
    const message = `${service.service} would stop, because no other node of its site can run it`;
    for (const { id } of affected) details.push({ field: `instance/${id}`, message });
  }
  if (details.length === 0) return null;
  const what = `${details.length} ${details.length === 1 ? 'instance has' : 'instances have'} nowhere to go from ${child}`;
  return { code: 'would_stop_services', what, details: details.slice(0, limits.consentDetails) };
}
